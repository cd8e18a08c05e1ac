"""What is tried with redis-py: `KIND PROTOCOL PORT...`, where KIND is plain, lock, cluster, count or count-once."""

import os
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import redis
from redis.backoff import NoBackoff
from redis.cluster import ClusterNode, RedisCluster
from redis.retry import Retry

HOST = "127.0.0.1"


def expect(actual, expected, what):
    if actual != expected:
        sys.exit(f"{what}: {actual!r}, and not {expected!r}")


def plain(protocol, ports):
    """A value, a pipeline, which is a transaction, and a watched key."""
    for port in ports:
        client = redis.Redis(host=HOST, port=port, protocol=protocol, decode_responses=True)
        expect(client.set("redis-py:a", 1, ex=100), True, "SET")
        expect(client.pipeline().incr("redis-py:a").get("redis-py:a").execute(), [2, "2"], "a pipeline")
        with client.pipeline() as pipe:
            pipe.watch("redis-py:a")
            client.set("redis-py:a", "theirs")
            pipe.multi()
            pipe.set("redis-py:a", "mine")
            try:
                pipe.execute()
                sys.exit("a watched key was changed, and the transaction ran")
            except redis.WatchError:
                pass
        expect(sorted(client.scan_iter("redis-py:?")), ["redis-py:a"], "SCAN")


def lock(protocol, ports):
    """Threads on all nodes take the same lock. One at a time is inside."""
    inside = 0
    faults = []

    def contend(port):
        nonlocal inside
        client = redis.Redis(host=HOST, port=port, protocol=protocol)
        for _ in range(5):
            with client.lock("redis-py:lock", timeout=20, sleep=0.01):
                inside += 1
                time.sleep(0.005)
                if inside != 1:
                    faults.append(inside)
                inside -= 1

    with ThreadPoolExecutor(2 * len(ports)) as pool:
        for done in [pool.submit(contend, port) for port in 2 * ports]:
            done.result()
    expect(faults, [], "threads that held the lock together")


def cluster(protocol, ports):
    """Writes until standard input ends. Prints `ok KEY` for each answered write, and `error TEXT`."""
    login = {}
    if "ATLAS_TRIAL_CA" in os.environ:
        login = {"ssl": True, "ssl_ca_certs": os.environ["ATLAS_TRIAL_CA"], "password": os.environ["ATLAS_TRIAL_PASSWORD"]}
    client = RedisCluster(startup_nodes=[ClusterNode(HOST, port) for port in ports], protocol=protocol, **login)
    ended = threading.Event()
    threading.Thread(target=lambda: (sys.stdin.read(), ended.set()), daemon=True).start()
    number = 0
    while not ended.is_set():
        key = f"redis-py-{protocol}-{number}"
        number += 1
        try:
            client.set(key, key)
            print("ok", key, flush=True)
        except redis.RedisError as error:
            print("error", type(error).__name__, str(error).replace("\n", " "), flush=True)
            time.sleep(0.02)


def count(protocol, ports, **settings):
    """Threads count, each on a key of its own, until standard input ends. Prints `ok KEY VALUE` and `error KEY TEXT`."""
    client = RedisCluster(startup_nodes=[ClusterNode(HOST, port) for port in ports], protocol=protocol, **settings)
    ended = threading.Event()
    printing = threading.Lock()

    def increment(key):
        while not ended.is_set():
            try:
                line = f"ok {key} {client.incr(key)}"
            except (redis.RedisError, redis.exceptions.RedisClusterException) as error:
                line = f"error {key} {type(error).__name__}"
                time.sleep(0.02)
            with printing:
                print(line, flush=True)

    for number in range(int(os.environ["ATLAS_TRIAL_COUNTERS"])):
        threading.Thread(target=increment, args=[f"redis-py-{os.getpid()}-{number}"]).start()
    sys.stdin.read()
    ended.set()


def count_once(protocol, ports):
    count(protocol, ports, retry=Retry(NoBackoff(), 0))


if __name__ == "__main__":
    kind, version, *given = sys.argv[1:]
    kinds = {"plain": plain, "lock": lock, "cluster": cluster, "count": count, "count-once": count_once}
    kinds[kind](int(version), [int(port) for port in given])
