"""prometheus-redis-exporter: a scrape has no error, and has the metrics of the usual dashboard."""

import tempfile

from daemons import free_address, get, redis, running, until
from scenario import PORTS, expect, say

DASHBOARD = """
    instance_info uptime_in_seconds connected_clients blocked_clients config_maxclients memory_used_bytes
    memory_max_bytes commands_processed_total commands_total commands_duration_seconds_total keyspace_hits_total
    keyspace_misses_total net_input_bytes_total net_output_bytes_total db_keys db_keys_expiring expired_keys_total
    evicted_keys_total rejected_connections_total slowlog_length connected_slaves""".split()


def scrape():
    lines = (get(f"http://{address}/metrics") or "").splitlines()
    return {name: float(value) for name, _, value in (line.rpartition(" ") for line in lines if line[:1] != "#")}


redis("-n", "7", "MSET", "a", "1", "b", "2")
redis("-n", "7", "SET", "c", "3", "EX", "9000")
address = free_address()
with tempfile.TemporaryFile("w+") as log:
    with running("prometheus-redis-exporter", f"-redis.addr=redis://127.0.0.1:{PORTS[0]}",
                 f"-web.listen-address={address}", log=log):
        until("the keys are counted", lambda: scrape().get('redis_db_keys{db="db7"}') == 3)
        metrics = scrape()
    log.seek(0)
    expect("errors in the log", [line for line in log if "level=error" in line], [])
expect("redis_up", metrics.get("redis_up"), 1)
expect("the error of the scrape", metrics.get('redis_exporter_last_scrape_error{err=""}'), 0)
expect("expiring keys", metrics.get('redis_db_keys_expiring{db="db7"}'), 1)
names = {name.partition("{")[0] for name in metrics}
expect("missing metrics", [name for name in DASHBOARD if f"redis_{name}" not in names], [])
say("end")
