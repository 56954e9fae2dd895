"""Traefik's Redis provider: a route is added, changed and removed while Traefik runs."""

import http.server
import threading

from daemons import free_address, get, redis, running, until
from scenario import PORTS, expect, say

RULE = "traefik/http/routers/shop/rule"


class Backend(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(self.path.encode())

    def log_message(self, *arguments):
        pass


def route(name, path):
    redis("MSET", f"traefik/http/routers/{name}/rule", f"Path(`{path}`)", f"traefik/http/routers/{name}/service", "web")


backend = http.server.HTTPServer(("127.0.0.1", 0), Backend)
threading.Thread(target=backend.serve_forever, daemon=True).start()
redis("SET", "traefik/http/services/web/loadbalancer/servers/0/url", f"http://127.0.0.1:{backend.server_port}")
route("home", "/home")
address = free_address()
with running("traefik", "--global.checknewversion=false", f"--entrypoints.web.address={address}",
             f"--providers.redis.endpoints=127.0.0.1:{PORTS[0]}"):
    until("the first route works", lambda: get(f"http://{address}/home") == "/home")
    until("Traefik listens for events", lambda: redis("PUBSUB", "NUMPAT") != "0")
    route("shop", "/shop")
    until("a new route works", lambda: get(f"http://{address}/shop") == "/shop")
    redis("SET", RULE, "Path(`/store`)")
    until("a changed route works", lambda: get(f"http://{address}/store") == "/store")
    expect("the old path", get(f"http://{address}/shop"), 404)
    redis("DEL", RULE, "traefik/http/routers/shop/service")
    until("a deleted route is gone", lambda: get(f"http://{address}/store") == 404)
say("end")
