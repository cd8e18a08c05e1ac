# Every night, and before a release: `.ci/run --long`, split into jobs.
name: long
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
  workflow_call:
permissions:
  contents: read

jobs:
  long:
    strategy:
      fail-fast: false
      matrix:
        job:
          - checks
          - tests --shard=1/4
          - tests --shard=2/4
          - tests --shard=3/4
          - tests --shard=4/4
          - mutation
          - docs
          - verify
          - bugs
          - fresh-seeds
          - compatibility
    runs-on: ubuntu-24.04
    # As root on Debian, .ci/run installs the programs that some tests need.
    container:
      image: node:26-bookworm
      # Without an init process, stopped servers stay zombies, and the tests mistake them for running processes.
      # The tests of full disks and of IPv6 mount volumes and create namespaces.
      options: --init --privileged
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
          # The upgrade tests build the previous release.
          fetch-depth: 0
      # The checkout isn't owned by the container's user.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      # A job that is run again keeps its fresh seeds, so it can't pass by drawing others.
      - run: FRESH_SEED=$((GITHUB_RUN_ID % 2000000000)) .ci/run --long ${{ matrix.job }}
