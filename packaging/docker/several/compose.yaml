# Runs three relays on one Redis server, behind Caddy: docker compose up --detach
# docs/scaling.md says when you need this. Build the image first, with docker compose build in the folder above.
x-relay: &relay
  image: ghcr.io/holdmail/holdmail
  restart: unless-stopped
  depends_on: [redis]
  env_file: relay.env
  stop_grace_period: 20s
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  mem_limit: 512m

services:
  relay-1: *relay
  relay-2: *relay
  relay-3: *relay

  redis:
    image: docker.io/library/redis:7
    restart: unless-stopped
    command: redis-server /etc/redis.conf
    volumes:
      - ./redis.conf:/etc/redis.conf:ro
      - mail:/data

  caddy:
    image: docker.io/library/caddy:2
    restart: unless-stopped
    ports:
      # Only IPv4, because Docker would pass IPv6 clients on as if they came from your own network.
      - "0.0.0.0:80:80"
      - "0.0.0.0:443:443"
    volumes:
      - ./Caddyfile:/etc/caddy/Caddyfile:ro
      - certificates:/data

volumes:
  mail:
  certificates:
