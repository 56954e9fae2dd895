# Three nodes on one machine, with a scheduled backup. There are no users and no TLS, so the ports are published on
# 127.0.0.1 only, and --allowed-hosts keeps web pages out. docs/manual/install.md says how to build the image.
#
# Other services of this file reach the nodes as a, b and c, and can use a:6379, b:6379 and c:6379 as sentinels. Add any
# other host name that HTTP clients use to --allowed-hosts.
#
#   IMAGE           the image, which is never pulled. Default: varve
#   MEMORY          the --memory of each node. Default: 512MiB
#   BACKUP_EVERY    the time between two backups. Default: 24h
#   BACKUP_KEEP     the period that stays restorable. Default: 30d
#   BACKUP_ACCEPT   the ID that a restore has printed
#
# The backups are in the volume varve_backup, which `docker compose down --volumes` deletes too. To restore:
#
#   docker compose down
#   docker volume rm varve_data-a varve_data-b varve_data-c
#   docker compose run --rm restore --to 2026-12-23T10:00:00Z
#   BACKUP_ACCEPT=91c04e7a55d2f310 docker compose up -d
#
# A new volume gets the owner of its mount point in the image, where only /data belongs to user 10001. So each volume is
# mounted at /data in the service that writes it.
name: varve

x-container: &container
  image: ${IMAGE:-varve}
  # The image is built locally. A public image of the same name is not Varve.
  pull_policy: never
  read_only: true
  # LZ4 unpacks its library here, and is slower without it.
  tmpfs: ["/tmp:exec,mode=1777"]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-command: &command
  <<: *container
  # The check of the image is for servers.
  healthcheck: {disable: true}

x-node: &node
  <<: *container
  command: >-
    server --data=/data --http=0.0.0.0:8080 --resp=0.0.0.0:6379 --raft=0.0.0.0:7080
    --peers=a=a:7080,b=b:7080,c=c:7080 --bootstrap --memory=${MEMORY:-512MiB}
    --cluster-secret-file=/secrets/cluster-secret --insecure --allowed-hosts=a,b,c
  depends_on:
    secret: {condition: service_completed_successfully}
  restart: unless-stopped
  stop_grace_period: 60s

services:
  # Writes the cluster secret once. A file from the host would keep its owner, and user 10001 could not read it.
  secret:
    <<: *command
    entrypoint: [bash, -ec]
    command:
      - |
        [[ ! -s /data/cluster-secret ]] || exit 0
        umask 077
        varve secret >/data/new
        sync /data/new
        mv /data/new /data/cluster-secret
        sync /data
    volumes: ["secret:/data"]

  a:
    <<: *node
    environment: {VARVE_NODE_ID: a, VARVE_ADVERTISE_HTTP: "a:8080", VARVE_ADVERTISE_RESP: "a:6379"}
    ports: ["127.0.0.1:8081:8080", "127.0.0.1:6381:6379"]
    volumes: ["data-a:/data", "secret:/secrets:ro"]

  b:
    <<: *node
    environment: {VARVE_NODE_ID: b, VARVE_ADVERTISE_HTTP: "b:8080", VARVE_ADVERTISE_RESP: "b:6379"}
    ports: ["127.0.0.1:8082:8080", "127.0.0.1:6382:6379"]
    volumes: ["data-b:/data", "secret:/secrets:ro"]

  c:
    <<: *node
    environment: {VARVE_NODE_ID: c, VARVE_ADVERTISE_HTTP: "c:8080", VARVE_ADVERTISE_RESP: "c:6379"}
    ports: ["127.0.0.1:8083:8080", "127.0.0.1:6383:6379"]
    volumes: ["data-c:/data", "secret:/secrets:ro"]

  backup:
    <<: *command
    command: >-
      backup run /data/repository --every=${BACKUP_EVERY:-24h} --keep=${BACKUP_KEEP:-30d}
      ${BACKUP_ACCEPT:+--accept=$BACKUP_ACCEPT}
    environment: {VARVE_URL: "http://a:8080,http://b:8080,http://c:8080"}
    depends_on: [a, b, c]
    restart: unless-stopped
    # After SIGTERM, the command archives the last writes. Compose stops it before the nodes.
    stop_grace_period: 90s
    volumes: ["backup:/data"]

  # Runs only on request, and only into an empty volume: docker compose run --rm restore [--to MOMENT]
  restore:
    <<: *command
    profiles: [restore]
    entrypoint: [varve, restore, /backup/repository, --data=/data]
    volumes: ["data-a:/data", "backup:/backup:ro"]

# Compose takes a name of one letter for a Windows drive.
volumes: {data-a: {}, data-b: {}, data-c: {}, secret: {}, backup: {}}
