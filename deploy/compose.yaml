# A trial cluster on one machine. Build the image first (see Dockerfile), then:
#   docker compose -f deploy/compose.yaml up -d
#   docker compose -f deploy/compose.yaml exec nbd ashlar volume create disk0 10g
# The console is at http://127.0.0.1:7429/. The servers have no credentials, so they need --insecure on the network of
# this project. The ports are published on loopback only.
name: ashlar

x-service: &service
  image: localhost/ashlar:0.8.0
  restart: unless-stopped
  stop_grace_period: 2m
  healthcheck:  # needs no HTTP client in the image
    test: [CMD, bash, -c, 'exec 3<>/dev/tcp/127.0.0.1/7429 && printf "GET /readyz HTTP/1.0\r\n\r\n" >&3 && grep -qx ready <&3']
    interval: 10s
    start_period: 1m
  environment:
    ASHLAR_CLUSTER: &masters master-1:7420,master-2:7420,master-3:7420
x-http: &http --http=0.0.0.0:7429
x-peers: &peers master-1=master-1:7425/master-1:7420,master-2=master-2:7425/master-2:7420,master-3=master-3:7425/master-3:7420

services:
  master-1:
    <<: *service
    command: [master, --name, master-1, --dir, /data/master, --policy, rs-2-1,
              --client, "master-1:7420", --raft, "master-1:7425", --peers, *peers, *http, --insecure]
    volumes: ["master-1:/data"]
    ports: ["127.0.0.1:7429:7429"]
  master-2:
    <<: *service
    command: [master, --name, master-2, --dir, /data/master, --policy, rs-2-1,
              --client, "master-2:7420", --raft, "master-2:7425", --peers, *peers, *http, --insecure]
    volumes: ["master-2:/data"]
  master-3:
    <<: *service
    command: [master, --name, master-3, --dir, /data/master, --policy, rs-2-1,
              --client, "master-3:7420", --raft, "master-3:7425", --peers, *peers, *http, --insecure]
    volumes: ["master-3:/data"]
  server-1:
    <<: *service
    command: [chunk-server, --name, server-1, --listen, "server-1:7430", --masters, *masters, --disk, /data/disk, *http, --insecure]
    volumes: ["server-1:/data"]
  server-2:
    <<: *service
    command: [chunk-server, --name, server-2, --listen, "server-2:7430", --masters, *masters, --disk, /data/disk, *http, --insecure]
    volumes: ["server-2:/data"]
  server-3:
    <<: *service
    command: [chunk-server, --name, server-3, --listen, "server-3:7430", --masters, *masters, --disk, /data/disk, *http, --insecure]
    volumes: ["server-3:/data"]
  nbd:
    <<: *service
    command: [nbd, --listen, "0.0.0.0:10809", *http, --insecure]
    ports: ["127.0.0.1:10809:10809"]

volumes:
  master-1:
  master-2:
  master-3:
  server-1:
  server-2:
  server-3:
