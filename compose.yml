# `docker compose up` builds one telemetry server from this clone, and keeps it running. Its log has the
# password for the console. See docs/first-network.md.
services:
  server:
    build:
      context: .
      dockerfile: packaging/container/image/Containerfile
      target: server
      args:
        PACKAGES: source
        BASE_IMAGE:
        BUILDER_IMAGE:
        EXTRA_PACKAGES:
    image: netq-server:latest
    container_name: netq-ts
    hostname: ${NETQ_HOSTNAME:-netq-ts}
    restart: unless-stopped
    stop_grace_period: 90s
    environment:
      NETQ_ADMIN_USER: admin
      # A cluster needs the address of this host.
      NETQ_ADDRESS: ${NETQ_ADDRESS:-}
      NETQ_BIND_ADDRESS: 0.0.0.0
    # Docker publishes these past the host's firewall.
    ports:
      - "6379:6379"
      - "26379:26379"
      - "9000-9003:9000-9003"
      - "9443:9443"
      - "9162:9162/udp"
    volumes: ["data:/data"]
    tmpfs: ["/run:mode=755"]
    cap_drop: [ALL]
    cap_add: [AUDIT_WRITE, CHOWN, DAC_OVERRIDE, FOWNER, KILL, NET_ADMIN, SETGID, SETUID]
    security_opt: ["no-new-privileges:true"]
    logging: { driver: json-file, options: { max-size: 20m, max-file: "5" } }
volumes:
  data:
