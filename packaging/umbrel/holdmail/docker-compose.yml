# packaging/umbrel/package fills in the version of a release and the digests of both images.
version: "3.7"

services:
  app_proxy:
    environment:
      APP_HOST: holdmail_page_1
      APP_PORT: 8080

  # Senders have no account on this Umbrel, so their port does not go through app_proxy.
  relay:
    image: ghcr.io/holdmail/holdmail:v1.0.0
    user: "1000:1000"
    restart: on-failure
    stop_grace_period: 20s
    ports:
      # Only IPv4, because Docker would pass IPv6 clients on as if they came from your own network.
      - "0.0.0.0:4236:4236"
    volumes:
      - ${APP_DATA_DIR}/data:/data

  # Umbrel opens this page. It shows the address of the relay.
  page:
    image: busybox:1.37
    user: "1000:1000"
    restart: on-failure
    command: httpd -f -p 8080 -h /page
    volumes:
      - ${APP_DATA_DIR}/page:/page:ro
