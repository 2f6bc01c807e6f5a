# A stand-in for an Archon node, with the names, settings and dependencies that matter to its relay.
include: [relay.yml]

x-stand-in: &stand-in
  image: stand-in
  stop_grace_period: 0s
  healthcheck: {test: [CMD, "true"], interval: 10s}

services:
  gatekeeper: {<<: *stand-in, command: "caddy respond --listen :4224 true"}
  redis: {<<: *stand-in, command: "redis-server --protected-mode no"}
  tor: {<<: *stand-in, command: "tor --SocksPort 0.0.0.0:9050 --DataDirectory /data/tor"}
  drawbridge: {<<: *stand-in, command: "caddy reverse-proxy --from :4222 --to didcomm:4236", ports: ["127.0.0.1:4222:4222"]}
