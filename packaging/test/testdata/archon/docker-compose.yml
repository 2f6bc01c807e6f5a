# A stand-in for an Archon node, with the names, settings and dependencies that matter to its relay.
include: [relay.yml]

x-stand-in: &stand-in
  image: stand-in
  stop_grace_period: 0s

# A check starts a process, which is slow in the guest. So only the services that the relay waits for have one.
x-checked: &checked
  <<: *stand-in
  healthcheck: {test: [CMD, "true"], interval: 10s}

services:
  gatekeeper: {<<: *checked, command: "caddy respond --listen :4224 true"}
  redis: {<<: *checked, command: "redis-server --protected-mode no"}
  tor: {<<: *stand-in, command: "tor --SocksPort 0.0.0.0:9050 --DataDirectory /data/tor"}
  drawbridge: {<<: *stand-in, volumes: ["./Caddyfile:/etc/caddy/Caddyfile:ro"], ports: ["127.0.0.1:4222:4222"]}
