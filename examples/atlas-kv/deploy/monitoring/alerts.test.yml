# Checks that each alert fires and resolves: `promtool test rules alerts.test.yml`. One value a minute; `4x15` is 4, repeated 15 more times.
rule_files: [alerts.yml]
evaluation_interval: 30s

tests:
  # RaftNoLeader: the leader is lost at 1m, and another one is elected at 4m.
  - interval: 1m
    input_series:
      - { series: 'raft_state{job="atlas",node="node-1"}', values: "2 -1x9" }
      - { series: 'raft_state{job="atlas",node="node-2"}', values: "0 1x2 2x7" }
      - { series: 'raft_state{job="atlas",node="node-3"}', values: "0x10" }
    alert_rule_test:
      - eval_time: 30s
        alertname: RaftNoLeader
        exp_alerts: []
      - eval_time: 2m
        alertname: RaftNoLeader
        exp_alerts:
          - exp_labels: { job: atlas, severity: critical }
            exp_annotations:
              summary: "atlas has no leader: writes fail, and only local reads are served."
              fix: "Run 'helios-raft status' (Atlas KV: 'atlasctl doctor') before you restart a running member: it shows whether voters are down, cut off, running without their data, or stopped because their states differ. If RaftDiverged fires too, follow that alert."
              page: docs/how-to/find-what-is-wrong.md#by-symptom
      - eval_time: 5m
        alertname: RaftNoLeader
        exp_alerts: []
  # RaftAllNodesDown: one process stops at 1m, the last at 3m, and one is back at 8m. The job 'web' never had a node.
  - interval: 1m
    input_series:
      - { series: 'raft_state{job="shop",node="a"}', values: "2 stale" }
      - { series: 'raft_state{job="shop",node="b"}', values: "0 2 2 stale _x4 2x3" }
      - { series: 'up{job="web",instance="w"}', values: "0x11" }
    alert_rule_test:
      - eval_time: 2m
        alertname: RaftAllNodesDown
        exp_alerts: []
      - eval_time: 4m
        alertname: RaftAllNodesDown
        exp_alerts:
          - exp_labels: { job: shop, severity: critical }
            exp_annotations:
              summary: "No node of shop reports its state: all processes are down, or Prometheus cannot scrape them."
              fix: "If they stopped by themselves, their logs say why: for RAFT_DIVERGED, follow docs/how-to/repair-a-divergence.md. Otherwise start them with their directories. If 'helios-raft status' (Atlas KV: 'atlasctl doctor') finds them running, see the Targets page of Prometheus."
              page: docs/how-to/find-what-is-wrong.md#no-leader
      - eval_time: 9m
        alertname: RaftAllNodesDown
        exp_alerts: []
  # RaftAllNodesDown: after a day, it keeps firing for a job that still has a target, and ends for a retired one.
  - interval: 4m
    input_series:
      - { series: 'raft_state{job="shop",node="a"}', values: "2 stale" }
      - { series: 'up{job="shop",instance="a"}', values: "1 0x400" }
      - { series: 'raft_state{job="retired",node="a"}', values: "2 stale" }
    alert_rule_test:
      - eval_time: 25h
        alertname: RaftAllNodesDown
        exp_alerts:
          - exp_labels: { job: shop, severity: critical }
            exp_annotations:
              summary: "No node of shop reports its state: all processes are down, or Prometheus cannot scrape them."
              fix: "If they stopped by themselves, their logs say why: for RAFT_DIVERGED, follow docs/how-to/repair-a-divergence.md. Otherwise start them with their directories. If 'helios-raft status' (Atlas KV: 'atlasctl doctor') finds them running, see the Targets page of Prometheus."
              page: docs/how-to/find-what-is-wrong.md#no-leader
  # RaftSlowProcess: long blocks and many slow applies from 1m to 6m. One slow query isn't enough.
  - interval: 1m
    input_series:
      - { series: 'raft_delay_longest_seconds{job="shop",node="a",cause="eventLoop"}', values: "0 0.9x4 0x2" }
      - { series: 'raft_delay_longest_seconds{job="shop",node="a",cause="query"}', values: "0x3 0.9 0x3" }
      - { series: 'raft_delay_busy_ratio{job="shop",node="a",cause="apply"}', values: "0.4 0.9x4 0.4x2" }
    alert_rule_test:
      - eval_time: 2m
        alertname: RaftSlowProcess
        exp_alerts: []
      - eval_time: 4m
        alertname: RaftSlowProcess
        exp_alerts:
          - exp_labels: { job: shop, node: a, cause: eventLoop, severity: warning }
            exp_annotations:
              summary: "a of shop is slowed down by its own process (eventLoop): its writes and reads wait."
              fix: "'helios-raft status' (Atlas KV: 'atlasctl doctor') has the figures. Make that work faster, or give the process more CPU: a faster disk won't help."
              page: docs/how-to/find-what-is-wrong.md#writes-are-slow
          - exp_labels: { job: shop, node: a, cause: apply, severity: warning }
            exp_annotations:
              summary: "a of shop is slowed down by its own process (apply): its writes and reads wait."
              fix: "'helios-raft status' (Atlas KV: 'atlasctl doctor') has the figures. Make that work faster, or give the process more CPU: a faster disk won't help."
              page: docs/how-to/find-what-is-wrong.md#writes-are-slow
      - eval_time: 7m
        alertname: RaftSlowProcess
        exp_alerts: []
  # RaftCredentialsRefused: 'a' has a wrong secret from 1m to 5m.
  - interval: 1m
    input_series:
      - { series: 'raft_credential_refusals{job="shop",node="a"}', values: "0 2x3 0x3" }
    alert_rule_test:
      - eval_time: 90s
        alertname: RaftCredentialsRefused
        exp_alerts: []
      - eval_time: 3m
        alertname: RaftCredentialsRefused
        exp_alerts:
          - exp_labels: { job: shop, node: a, severity: warning }
            exp_annotations:
              summary: "a of shop can't connect to 2 of its peers, because a secret or a certificate is refused."
              fix: "'helios-raft status' (Atlas KV: 'atlasctl doctor') names the peers and the reason. Give them the same secret, or valid certificates from one authority."
              page: docs/how-to/secure-a-cluster.md#rotate-credentials
      - eval_time: 6m
        alertname: RaftCredentialsRefused
        exp_alerts: []
  # RaftCertificateExpiresSoon, RaftCertificateExpired: a short-lived certificate is due at 3m, expires at 5m, and is replaced at 8m.
  - interval: 1m
    input_series:
      - { series: 'raft_certificate_renewal_timestamp_seconds{job="shop",node="a"}', values: "180x7 3400x2" }
      - { series: 'raft_certificate_expiry_timestamp_seconds{job="shop",node="a"}', values: "300x7 3600x2" }
    alert_rule_test:
      - eval_time: 2m
        alertname: RaftCertificateExpiresSoon
        exp_alerts: []
      - eval_time: 4m
        alertname: RaftCertificateExpiresSoon
        exp_alerts:
          - exp_labels: { job: shop, node: a, severity: warning }
            exp_annotations:
              summary: "The certificate of a of shop expires in 1m 0s: the other members refuse it from then on."
              fix: "Renew it before you stop any member, and copy it to the node, which reloads changed files within seconds."
              page: docs/how-to/secure-a-cluster.md#rotate-credentials
      - eval_time: 4m
        alertname: RaftCertificateExpired
        exp_alerts: []
      - eval_time: 6m
        alertname: RaftCertificateExpiresSoon
        exp_alerts: []
      - eval_time: 6m
        alertname: RaftCertificateExpired
        exp_alerts:
          - exp_labels: { job: shop, node: a, severity: critical }
            exp_annotations:
              summary: "The certificate of a of shop has expired: open connections last, but a restart or a failover can stop the cluster."
              fix: "Renew it before you stop any member, and copy it to the node, which reloads changed files within seconds."
              page: docs/how-to/secure-a-cluster.md#rotate-credentials
      - eval_time: 9m
        alertname: RaftCertificateExpired
        exp_alerts: []
      - eval_time: 9m
        alertname: RaftCertificateExpiresSoon
        exp_alerts: []
  # RaftPeerRefused: a node with an old directory, and so an old term, is refused until 6m; the leader changes meanwhile.
  - interval: 1m
    input_series:
      - { series: 'raft_peer_refused{job="shop",node="a",peer="c"}', values: "1 1 stale" }
      - { series: 'raft_peer_refused{job="shop",node="b",peer="c"}', values: "_ _ 1x3 0x4" }
      - { series: 'raft_term_current{job="shop",node="b"}', values: "5x10" }
      - { series: 'raft_term_current{job="shop",node="c"}', values: "2x5 5x4" }
      - { series: 'raft_state{job="shop",node="b"}', values: "0 0 2x8" }
      - { series: 'raft_state{job="shop",node="c"}', values: "0x10" }
    alert_rule_test:
      - eval_time: 2m
        alertname: RaftPeerRefused
        exp_alerts:
          - exp_labels: { job: shop, peer: c, severity: warning }
            exp_annotations:
              summary: "The leader of shop refuses c, which has lost its data, belongs to another cluster, or runs on an old copy of its directory."
              fix: "'helios-raft status' (Atlas KV: 'atlasctl doctor') gives the reason. If the node is empty, check its volume and its directory before you replace it."
              page: docs/how-to/change-the-members.md#a-member-whose-disk-is-lost
      - eval_time: 4m
        alertname: RaftSeveralTerms
        exp_alerts: []
      - eval_time: 7m
        alertname: RaftPeerRefused
        exp_alerts: []
  # RaftSessionTableNearlyFull: the table fills, and its sessions expire.
  - interval: 1m
    input_series:
      - { series: 'raft_session_table_used_ratio{job="shop",node="a"}', values: "0.5 0.79 0.85 1 0.4" }
      - { series: 'raft_session_table_used_ratio{job="shop",node="b"}', values: "0.5 0.79 0.84 1 0.4" }
    alert_rule_test:
      - eval_time: 1m
        alertname: RaftSessionTableNearlyFull
        exp_alerts: []
      - eval_time: 2m
        alertname: RaftSessionTableNearlyFull
        exp_alerts:
          - exp_labels: { job: shop, severity: warning }
            exp_annotations:
              summary: "The session table of shop is 85% full: at 100 % new sessions and writes through sessions are refused."
              fix: "Give new sessions a shorter ttlMs or smaller results. Close a session only if it isn't an idempotency key, which a retry would then run again."
              page: docs/how-to/exactly-once-clients.md#limits-and-costs
      - eval_time: 4m
        alertname: RaftSessionTableNearlyFull
        exp_alerts: []
  # RaftTwoLeaders: two clusters of one name; later one of them is stopped.
  - interval: 1m
    input_series:
      - { series: 'raft_state{job="atlas",node="node-1"}', values: "2x10" }
      - { series: 'raft_state{job="atlas",node="node-2"}', values: "2x4 -1x5" }
      - { series: 'raft_term_current{job="atlas",node="node-1"}', values: "3x10" }
      - { series: 'raft_term_current{job="atlas",node="node-2"}', values: "3x4 0x5" }
    alert_rule_test:
      - eval_time: 1m
        alertname: RaftTwoLeaders
        exp_alerts:
          - exp_labels: { job: atlas, severity: critical, term: "3" }
            exp_annotations:
              summary: "2 nodes of atlas lead in term 3: they belong to clusters that were created separately, or a node runs on an old copy of its directory."
              fix: "Stop writing. 'helios-raft status' (Atlas KV: 'atlasctl doctor') reports which nodes don't belong together: keep the data of one side, and add the other nodes with empty directories."
              page: docs/how-to/find-what-is-wrong.md#by-cause
      - eval_time: 6m
        alertname: RaftTwoLeaders
        exp_alerts: []
  # RaftOtherCluster: a backup was restored on two machines; later one of them is stopped.
  - interval: 1m
    input_series:
      - { series: 'raft_other_clusters{job="atlas",node="node-1"}', values: "1x4 0x5" }
      - { series: 'raft_other_clusters{job="atlas",node="node-2"}', values: "1x3 stale" }
    alert_rule_test:
      - eval_time: 1m
        alertname: RaftOtherCluster
        exp_alerts:
          - exp_labels: { job: atlas, severity: critical }
            exp_annotations:
              summary: "atlas has met another cluster with the same id, as after a restore or a recovery on more than one machine: both may accept writes."
              fix: "Stop writing. The status's otherClusterPeers names a node of the other cluster. Keep the data of one side, and add the other nodes with empty directories."
              page: docs/how-to/find-what-is-wrong.md#split-brain-two-nodes-claim-to-lead
      - eval_time: 6m
        alertname: RaftOtherCluster
        exp_alerts: []
  # RaftRepeatedElections: a node has an unplanned election a minute for ten minutes, and then none.
  - interval: 1m
    input_series:
      - { series: 'raft_unplanned_elections_total{job="atlas",node="node-1"}', values: "0+1x10 10x20" }
      - { series: 'raft_unplanned_elections_total{job="atlas",node="node-2"}', values: "0x30" }
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftRepeatedElections
        exp_alerts:
          - exp_labels: { job: atlas, severity: warning }
            exp_annotations:
              summary: "atlas has had 10 unplanned elections in 10 minutes: leadership is lost repeatedly, because of a slow disk, a busy machine or a bad network."
              fix: "Check the slowest write and the event loop delay of each node. If they can't be improved, increase electionTimeoutMs (Atlas KV: --election-timeout)."
              page: docs/how-to/find-what-is-wrong.md#by-symptom
      - eval_time: 25m
        alertname: RaftRepeatedElections
        exp_alerts: []
  # RaftSlowElection: one election takes between two and five seconds.
  - interval: 1m
    input_series:
      - { series: 'raft_election_seconds_bucket{job="atlas",node="node-1",le="1"}', values: "1x30" }
      - { series: 'raft_election_seconds_bucket{job="atlas",node="node-1",le="2"}', values: "1x30" }
      - { series: 'raft_election_seconds_bucket{job="atlas",node="node-1",le="5"}', values: "1x2 2x27" }
      - { series: 'raft_election_seconds_bucket{job="atlas",node="node-1",le="+Inf"}', values: "1x2 2x27" }
    alert_rule_test:
      - eval_time: 5m
        alertname: RaftSlowElection
        exp_alerts:
          - exp_labels: { job: atlas, node: "node-1", severity: warning }
            exp_annotations:
              summary: "An election of atlas took more than 2 s, up to 5 s, until node-1 won it: too few voters responded in time."
              fix: "Check that a majority was up throughout, and check round trips and slowest writes: electionTimeoutMs (Atlas KV: --election-timeout) should be ten times a round trip."
              page: docs/how-to/find-what-is-wrong.md#by-symptom
      - eval_time: 20m
        alertname: RaftSlowElection
        exp_alerts: []
  # RaftSeveralTerms: a node that hears nobody asks for votes in a higher term, until it is back; one that has stopped has no term.
  - interval: 1m
    input_series:
      - { series: 'raft_term_current{job="atlas",node="node-1"}', values: "3x10" }
      - { series: 'raft_term_current{job="atlas",node="node-2"}', values: "4x5 3x5" }
      - { series: 'raft_term_current{job="atlas",node="node-3"}', values: "0x10" }
      - { series: 'raft_state{job="atlas",node="node-1"}', values: "2x10" }
      - { series: 'raft_state{job="atlas",node="node-2"}', values: "1x5 0x5" }
      - { series: 'raft_state{job="atlas",node="node-3"}', values: "-1x10" }
    alert_rule_test:
      - eval_time: 2m
        alertname: RaftSeveralTerms
        exp_alerts:
          - exp_labels: { job: atlas, severity: warning }
            exp_annotations:
              summary: "Nodes of atlas are in different terms, up to 4: some receive no heartbeats from the leader."
              fix: "Check firewalls and routes between the Raft ports, in both directions. 'helios-raft status' (Atlas KV: 'atlasctl doctor') names the nodes that are cut off."
              page: docs/how-to/find-what-is-wrong.md#by-cause
      - eval_time: 8m
        alertname: RaftSeveralTerms
        exp_alerts: []
  # RaftSeveralTerms: fires for a node that the leader never reached, and for one that is cut off while another is refused.
  - interval: 1m
    input_series:
      - { series: 'raft_state{job="unreached",node="a"}', values: "2x5" }
      - { series: 'raft_term_current{job="unreached",node="a"}', values: "5x5" }
      - { series: 'raft_state{job="unreached",node="b"}', values: "0x5" }
      - { series: 'raft_term_current{job="unreached",node="b"}', values: "0x5" }
      - { series: 'raft_state{job="both",node="a"}', values: "2x5" }
      - { series: 'raft_term_current{job="both",node="a"}', values: "5x5" }
      - { series: 'raft_state{job="both",node="b"}', values: "1x5" }
      - { series: 'raft_term_current{job="both",node="b"}', values: "3x5" }
      - { series: 'raft_state{job="both",node="c"}', values: "0x5" }
      - { series: 'raft_term_current{job="both",node="c"}', values: "0x5" }
      - { series: 'raft_peer_refused{job="both",node="a",peer="c"}', values: "1x5" }
    alert_rule_test:
      - eval_time: 3m
        alertname: RaftSeveralTerms
        exp_alerts:
          - exp_labels: { job: unreached, severity: warning }
            exp_annotations:
              summary: "Nodes of unreached are in different terms, up to 5: some receive no heartbeats from the leader."
              fix: "Check firewalls and routes between the Raft ports, in both directions. 'helios-raft status' (Atlas KV: 'atlasctl doctor') names the nodes that are cut off."
              page: docs/how-to/find-what-is-wrong.md#by-cause
          - exp_labels: { job: both, severity: warning }
            exp_annotations:
              summary: "Nodes of both are in different terms, up to 5: some receive no heartbeats from the leader."
              fix: "Check firewalls and routes between the Raft ports, in both directions. 'helios-raft status' (Atlas KV: 'atlasctl doctor') names the nodes that are cut off."
              page: docs/how-to/find-what-is-wrong.md#by-cause
  # RaftSeveralTerms: stays silent for a wiped disk, a wiped majority, and a refused node of another cluster in a higher term.
  - interval: 1m
    input_series:
      - { series: 'raft_state{job="disk",node="a"}', values: "2x5" }
      - { series: 'raft_term_current{job="disk",node="a"}', values: "5x5" }
      - { series: 'raft_state{job="disk",node="c"}', values: "0x5" }
      - { series: 'raft_term_current{job="disk",node="c"}', values: "0x5" }
      - { series: 'raft_peer_refused{job="disk",node="a",peer="c"}', values: "1x5" }
      - { series: 'raft_state{job="majority",node="a"}', values: "1x5" }
      - { series: 'raft_term_current{job="majority",node="a"}', values: "5x5" }
      - { series: 'raft_state{job="majority",node="b"}', values: "0x5" }
      - { series: 'raft_term_current{job="majority",node="b"}', values: "0x5" }
      - { series: 'raft_state{job="majority",node="c"}', values: "0x5" }
      - { series: 'raft_term_current{job="majority",node="c"}', values: "0x5" }
      - { series: 'raft_state{job="foreign",node="a"}', values: "2x5" }
      - { series: 'raft_term_current{job="foreign",node="a"}', values: "5x5" }
      - { series: 'raft_state{job="foreign",node="c"}', values: "2x5" }
      - { series: 'raft_term_current{job="foreign",node="c"}', values: "9x5" }
      - { series: 'raft_peer_refused{job="foreign",node="a",peer="c"}', values: "1x5" }
    alert_rule_test:
      - eval_time: 3m
        alertname: RaftSeveralTerms
        exp_alerts: []
  # RaftVoterMissing: one of five voters restarts at 1m; from 4m to 9m one is away, and the leader changes meanwhile.
  - interval: 1m
    input_series:
      - { series: 'raft_fault_tolerance{job="atlas",node="node-1"}', values: "2 1 2 2 1 1 stale" }
      - { series: 'raft_fault_tolerance{job="atlas",node="node-2"}', values: "_x6 1x3 2x3" }
      - { series: 'raft_voters{job="atlas",node="node-1"}', values: "5x13" }
      - { series: 'raft_voters{job="atlas",node="node-2"}', values: "5x13" }
      - { series: 'raft_fault_tolerance{job="alone",node="node-1"}', values: "0x13" }
      - { series: 'raft_voters{job="alone",node="node-1"}', values: "1x13" }
    alert_rule_test:
      - eval_time: 90s
        alertname: RaftVoterMissing
        exp_alerts: []
      - eval_time: 7m
        alertname: RaftVoterMissing
        exp_alerts:
          - exp_labels: { job: atlas, severity: warning }
            exp_annotations:
              summary: "The leader of atlas has lost contact with some voters, or can't dial them: 1 more may fail without losing the quorum."
              fix: "'helios-raft status' (Atlas KV: 'atlasctl doctor') and the status page name those that are missing. Start them, correct their addresses, or replace those that are lost, unless a member's log reports RAFT_DIVERGED: then follow docs/how-to/repair-a-divergence.md."
              page: docs/how-to/find-what-is-wrong.md#by-cause
      - eval_time: 11m
        alertname: RaftVoterMissing
        exp_alerts: []
  # RaftMemberBehind: one member stalls and catches up, one has entries in flight, and one has closed and is still listed.
  - interval: 1m
    input_series:
      - { series: 'raft_peer_lag_entries{job="atlas",node="node-1",peer="node-2"}', values: "250x5 0x5" }
      - { series: 'raft_peer_behind_seconds{job="atlas",node="node-1",peer="node-2"}', values: "30+60x5 0x5" }
      - { series: 'raft_peer_lag_entries{job="atlas",node="node-1",peer="node-3"}', values: "900x10" }
      - { series: 'raft_peer_behind_seconds{job="atlas",node="node-1",peer="node-3"}', values: "0x10" }
      - { series: 'raft_peer_last_contact_seconds{job="atlas",node="node-1",peer="node-2"}', values: "0.1x10" }
      - { series: 'raft_peer_last_contact_seconds{job="atlas",node="node-1",peer="node-3"}', values: "0.1x10" }
      - { series: 'raft_peer_lag_entries{job="atlas",node="node-1",peer="node-4"}', values: "900x10" }
      - { series: 'raft_peer_behind_seconds{job="atlas",node="node-1",peer="node-4"}', values: "10+60x10" }
      - { series: 'raft_peer_last_contact_seconds{job="atlas",node="node-1",peer="node-4"}', values: "10+60x10" }
    alert_rule_test:
      - eval_time: 2m
        alertname: RaftMemberBehind
        exp_alerts:
          - exp_labels: { job: atlas, node: "node-1", peer: "node-2", severity: warning }
            exp_annotations:
              summary: "node-2 of atlas is 250 entries behind node-1, the leader: it is getting a snapshot, or its disk, CPU or network is too slow."
              fix: "The status page shows the progress of a snapshot: wait while it advances. Otherwise give it a disk, a processor and a network as fast as those of the others."
              page: docs/how-to/find-what-is-wrong.md#by-cause
      - eval_time: 8m
        alertname: RaftMemberBehind
        exp_alerts: []
  # RaftMemberLostEntries: one repair is over between two scrapes, another takes more than an hour.
  - interval: 1m
    input_series:
      - { series: 'raft_peer_rollbacks_total{job="atlas",node="node-1",peer="node-2"}', values: "0 1x90" }
      - { series: 'raft_peer_lost_entries{job="atlas",node="node-1",peer="node-2"}', values: "0x90" }
      - { series: 'raft_peer_rollbacks_total{job="atlas",node="node-1",peer="node-3"}', values: "0x4 1x85" }
      - { series: 'raft_peer_lost_entries{job="atlas",node="node-1",peer="node-3"}', values: "0x4 500x70 0x15" }
      - { series: 'raft_peer_lag_entries{job="atlas",node="node-1",peer="node-3"}', values: "0x4 900x70 0x15" }
      - { series: 'raft_peer_behind_seconds{job="atlas",node="node-1",peer="node-3"}', values: "0x4 60x70 0x15" }
      - { series: 'raft_peer_last_contact_seconds{job="atlas",node="node-1",peer="node-3"}', values: "0.1x90" }
    alert_rule_test:
      - eval_time: 2m
        alertname: RaftMemberLostEntries
        exp_alerts:
          - exp_labels: { job: atlas, node: "node-1", peer: "node-2", severity: warning }
            exp_annotations:
              summary: "node-2 of atlas has lost entries that it had acknowledged: its disk was rolled back or loses writes."
              fix: "The leader repairs it. If neither its machine nor its directory was restored, replace its disk."
              page: docs/how-to/change-the-members.md#a-member-whose-disk-was-rolled-back
      - eval_time: 70m
        alertname: RaftMemberLostEntries
        exp_alerts:
          - exp_labels: { job: atlas, node: "node-1", peer: "node-3", severity: warning }
            exp_annotations:
              summary: "node-3 of atlas has lost entries that it had acknowledged: its disk was rolled back or loses writes."
              fix: "The leader repairs it. If neither its machine nor its directory was restored, replace its disk."
              page: docs/how-to/change-the-members.md#a-member-whose-disk-was-rolled-back
      - eval_time: 70m
        alertname: RaftMemberBehind
        exp_alerts: []
      - eval_time: 85m
        alertname: RaftMemberLostEntries
        exp_alerts: []
  # RaftSlowDisk: writes take 0.7 s for a while; one slow write alone is no trouble.
  - interval: 1m
    input_series:
      - { series: 'raft_slowest_write_seconds{job="atlas",node="node-1"}', values: "0.7x5 0.01x5" }
      - { series: 'raft_slowest_write_seconds{job="atlas",node="node-2"}', values: "0.01 0.9 0.01x8" }
    alert_rule_test:
      - eval_time: 3m
        alertname: RaftSlowDisk
        exp_alerts:
          - exp_labels: { job: atlas, node: "node-1", severity: warning }
            exp_annotations:
              summary: "Writing the log of node-1 of atlas takes up to 0.7 s: each client write waits for the disks of a majority."
              fix: "Stop the node and move its log to a local SSD that nothing else uses."
              page: docs/how-to/run-in-production.md#disks
      - eval_time: 8m
        alertname: RaftSlowDisk
        exp_alerts: []
  # RaftSnapshotWouldNotFit and RaftDiskReserveInUse: a disk fills in two steps, and is then enlarged.
  - interval: 1m
    input_series:
      - { series: 'raft_disk_spare_bytes{job="atlas",node="node-1"}', values: "1000x7 -10x3 9000x3" }
      - { series: 'raft_disk_spare_after_snapshot_bytes{job="atlas",node="node-1"}', values: "-500x7 -1500x3 7000x3" }
    alert_rule_test:
      - eval_time: 6m
        alertname: RaftSnapshotWouldNotFit
        exp_alerts:
          - exp_labels: { job: atlas, node: "node-1", severity: warning }
            exp_annotations:
              summary: "The disk of node-1 of atlas has no space for a full snapshot, which a backup or a lagging member needs."
              fix: "Enlarge the volume, or free up space on it. The node's log shows how much it needs, and whether deleting data or a lower reserve helps."
              page: docs/how-to/find-what-is-wrong.md#the-disk-fills
      - eval_time: 6m
        alertname: RaftDiskReserveInUse
        exp_alerts: []
      - eval_time: 10m
        alertname: RaftDiskReserveInUse
        exp_alerts:
          - exp_labels: { job: atlas, node: "node-1", severity: critical }
            exp_annotations:
              summary: "The disk of node-1 of atlas has reached its reserve: once a majority has, writes that add data are refused."
              fix: "Enlarge the volume, or free up space on it. The node's log shows how much it needs, and whether deleting data or a lower reserve helps."
              page: docs/how-to/find-what-is-wrong.md#the-disk-fills
      - eval_time: 13m
        alertname: RaftSnapshotWouldNotFit
        exp_alerts: []
      - eval_time: 13m
        alertname: RaftDiskReserveInUse
        exp_alerts: []
  # RaftStateCommitHangs: a commit of two states hangs for five minutes, and the node is idle afterwards. Another node is merely slow.
  - interval: 1m
    input_series:
      - {
          series: 'raft_disk_state_commit_seconds{job="atlas",node="node-1",state="orders"}',
          values: "0.01 60+60x4 300x5",
        }
      - {
          series: 'raft_disk_state_commit_seconds{job="atlas",node="node-1",state="stock"}',
          values: "0.01 60+60x4 300x5",
        }
      - { series: 'raft_disk_state_commit_seconds{job="atlas",node="node-2",state="orders"}', values: "1+1x10" }
    alert_rule_test:
      - eval_time: 3m
        alertname: RaftStateCommitHangs
        exp_alerts:
          - exp_labels: { job: atlas, node: "node-1", severity: warning }
            exp_annotations:
              summary: "A commit of a state on disk of node-1 of atlas has taken 3m 0s: until it ends, the node can't compact its log, and may stop applying entries."
              fix: "Check its disk, and whether commit() of its state machine waits for a lock. A restart loses nothing: the log holds the uncommitted changes."
              page: docs/how-to/find-what-is-wrong.md#a-state-on-disk-does-not-commit
      - eval_time: 7m
        alertname: RaftStateCommitHangs
        exp_alerts: []
  # RaftEvenVoters: a fourth voter, and a fifth one later.
  - interval: 1m
    input_series:
      - { series: 'raft_voters{job="atlas",node="node-1"}', values: "4x15 5x10" }
      - { series: 'raft_voters{job="atlas",node="node-2"}', values: "4x15 5x10" }
    alert_rule_test:
      - eval_time: 12m
        alertname: RaftEvenVoters
        exp_alerts:
          - exp_labels: { job: atlas, severity: info }
            exp_annotations:
              summary: "atlas has an even number of voters, which tolerates no more failures than one voter fewer."
              fix: "Add a voter, or make one a learner with 'helios-raft members demote' (Atlas KV: 'atlasctl members demote'). With openCluster, start one more process with a directory."
              page: docs/how-to/run-in-production.md#machines-and-sites
      - eval_time: 20m
        alertname: RaftEvenVoters
        exp_alerts: []
  # RaftDiverged: two members report an outvoted one until it is replaced. That is one alert, and no missing voter.
  - interval: 1m
    input_series:
      - { series: 'raft_diverged{job="atlas",node="node-1"}', values: "0 1x4 0x5" }
      - { series: 'raft_diverged{job="atlas",node="node-2"}', values: "0 1x4 0x5" }
      - { series: 'raft_fault_tolerance{job="atlas",node="node-1"}', values: "1 0x4 1x5" }
      - { series: 'raft_voters{job="atlas",node="node-1"}', values: "3x10" }
    alert_rule_test:
      - eval_time: 4m
        alertname: RaftVoterMissing
        exp_alerts: []
      - eval_time: 2m
        alertname: RaftDiverged
        exp_alerts:
          - exp_labels: { job: atlas, severity: critical }
            exp_annotations:
              summary: "Members of atlas have different states after the same entries: an outvoted member stops, and without a majority for one state all refuse writes."
              fix: "If this began with a deployment, roll that back, unless the previous release was outvoted. Otherwise keep a copy of each member's data, and restart nothing: a restart can destroy the right state. 'helios-raft status' (Atlas KV: 'atlasctl doctor') names the members, and the page has the steps."
              page: docs/how-to/repair-a-divergence.md
      - eval_time: 7m
        alertname: RaftDiverged
        exp_alerts: []
  # RaftSnapshotsFail: one node's snapshots keep failing, and another's retry succeeds.
  - interval: 1m
    input_series:
      - { series: 'raft_snapshot_consecutive_failures{job="atlas",node="node-1"}', values: "0 1+1x7 0x3" }
      - { series: 'raft_snapshot_consecutive_failures{job="atlas",node="node-2"}', values: "0x5 1 1 0x4" }
    alert_rule_test:
      - eval_time: 7m
        alertname: RaftSnapshotsFail
        exp_alerts:
          - exp_labels: { job: atlas, node: "node-1", severity: warning }
            exp_annotations:
              summary: "The last snapshot of node-1 failed: its log keeps growing until one succeeds."
              fix: "'helios-raft status' (Atlas KV: 'atlasctl doctor') and the log line 'Snapshot failed' give the reason. Fix it, then take a snapshot or a backup on that node."
              page: docs/how-to/find-what-is-wrong.md#snapshots-fail
      - eval_time: 10m
        alertname: RaftSnapshotsFail
        exp_alerts: []
  # AtlasNodeAway: a node is down for some minutes.
  - interval: 1m
    input_series:
      - { series: 'up{job="atlas",instance="10.0.0.1:8080"}', values: "1 0x4 1x5" }
      - { series: 'up{job="atlas",instance="10.0.0.2:8080"}', values: "1x10" }
    alert_rule_test:
      - eval_time: 3m
        alertname: AtlasNodeAway
        exp_alerts:
          - exp_labels: { instance: "10.0.0.1:8080", job: atlas, severity: warning }
            exp_annotations:
              summary: "10.0.0.1:8080 returns no metrics: it is down, or Prometheus cannot reach it or has the wrong password."
              fix: "If it stopped by itself, its log says why: for RAFT_DIVERGED, follow docs/how-to/repair-a-divergence.md. Otherwise start it. If it is running, the Targets page of Prometheus shows the error."
              page: examples/atlas-kv/docs/metrics.md#prometheus
      - eval_time: 7m
        alertname: AtlasNodeAway
        exp_alerts: []
  # AtlasCertificateEnds: it expires on 1970-01-11, and is replaced after five minutes by one that is valid for a year.
  - interval: 1m
    input_series:
      - {
          series: 'atlas_certificate_expiry_timestamp_seconds{job="atlas",node="node-1",file="tls-cert"}',
          values: "864000x5 31536000x5",
        }
      - {
          series: 'atlas_certificate_expiry_timestamp_seconds{job="atlas",node="node-1",file="tls-ca"}',
          values: "31536000x10",
        }
    alert_rule_test:
      - eval_time: 1m
        alertname: AtlasCertificateEnds
        exp_alerts:
          - exp_labels: { file: "tls-cert", job: atlas, node: "node-1", severity: warning }
            exp_annotations:
              summary: "A certificate of node-1 of atlas expires in 9d 23h 59m 0s (--tls-cert): after that, peers and clients reject it."
              fix: "Write a new one into the same file: it is reloaded within seconds, without a restart."
              page: docs/how-to/secure-a-cluster.md#rotate-credentials
      - eval_time: 7m
        alertname: AtlasCertificateEnds
        exp_alerts: []
  # AtlasMemoryFull: there is room again after a while.
  - interval: 1m
    input_series:
      - { series: 'atlas_data_bytes{job="atlas",node="node-1"}', values: "95x8 50x8" }
      - { series: 'atlas_data_limit_bytes{job="atlas",node="node-1"}', values: "100x16" }
      - { series: 'atlas_data_bytes{job="unlimited",node="node-1"}', values: "95x16" }
      - { series: 'atlas_data_limit_bytes{job="unlimited",node="node-1"}', values: "0x16" }
    alert_rule_test:
      - eval_time: 6m
        alertname: AtlasMemoryFull
        exp_alerts:
          - exp_labels: { job: atlas, node: "node-1", severity: warning }
            exp_annotations:
              summary: "The data of atlas fill 95% of the memory that node-1 has for them: at 100 % writes are refused."
              fix: "Delete keys, let them expire, or give every node more memory or a higher --maxmemory."
              page: examples/atlas-kv/docs/limits.md#when-the-memory-is-full
      - eval_time: 12m
        alertname: AtlasMemoryFull
        exp_alerts: []
  # RaftBudgetNearlyFull: one alert for the whole cluster, and none for cache.
  - interval: 1m
    input_series:
      - { series: 'raft_budget_used_ratio{job="shop",node="a",budget="sessions"}', values: "0.85x8 0.5x16" }
      - { series: 'raft_budget_used_ratio{job="shop",node="b",budget="sessions"}', values: "0.85x8 0.5x16" }
      - { series: 'raft_budget_used_ratio{job="shop",node="a",budget="cache"}', values: "1x24" }
    alert_rule_test:
      - eval_time: 6m
        alertname: RaftBudgetNearlyFull
        exp_alerts:
          - exp_labels: { budget: sessions, job: shop, severity: warning }
            exp_annotations:
              summary: "The budget sessions of shop is 85% full: at 100 % it evicts items or refuses writes."
              fix: "Remove data, start more workers, or raise the limit on every member."
              page: docs/reference/limits.md#budgets
      - eval_time: 20m
        alertname: RaftBudgetNearlyFull
        exp_alerts: []
  # RaftBudgetEvicts: one alert for the whole cluster, and none for cache.
  - interval: 1m
    input_series:
      - { series: 'raft_budget_evicted_total{job="shop",node="a",budget="sessions"}', values: "0x2 7x22" }
      - { series: 'raft_budget_evicted_total{job="shop",node="b",budget="sessions"}', values: "0x2 7x22" }
      - { series: 'raft_budget_evicted_total{job="shop",node="a",budget="cache"}', values: "0+100x24" }
    alert_rule_test:
      - eval_time: 6m
        alertname: RaftBudgetEvicts
        exp_alerts:
          - exp_labels: { budget: sessions, job: shop, severity: warning }
            exp_annotations:
              summary: "The budget sessions of shop evicts items, such as sessions, rate-limit keys, or old failed jobs."
              fix: "The log names the store or queue. Look for a flood of visitors, or raise the limit on every member."
              page: docs/reference/limits.md#budgets
      - eval_time: 20m
        alertname: RaftBudgetEvicts
        exp_alerts: []
  # RaftBudgetRefuses: one alert for the whole cluster, and none for maps.
  - interval: 1m
    input_series:
      - { series: 'raft_budget_refused_total{job="shop",node="a",budget="memory"}', values: "0x2 7x22" }
      - { series: 'raft_budget_refused_total{job="shop",node="b",budget="memory"}', values: "0x2 7x22" }
      - { series: 'raft_budget_refused_total{job="shop",node="a",budget="maps"}', values: "0x24" }
    alert_rule_test:
      - eval_time: 6m
        alertname: RaftBudgetRefuses
        exp_alerts:
          - exp_labels: { budget: memory, job: shop, severity: critical }
            exp_annotations:
              summary: "The budget memory of shop is full, and has refused writes."
              fix: "The log names the map, limiter or queue. Remove data, start more workers, or raise the limit on every member."
              page: docs/reference/limits.md#budgets
      - eval_time: 20m
        alertname: RaftBudgetRefuses
        exp_alerts: []
