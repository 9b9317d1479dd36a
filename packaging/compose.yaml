# A cluster of three on one machine, with a key-value store: docker compose --file packaging/compose.yaml up
#
# On three machines, and for a service of your own: docs/cluster.md.
name: tern

x-member: &member
  image: tern
  build:
    context: ..
    dockerfile: packaging/Dockerfile
  # Each member finds its own entry by its host name.
  # HTTP admits everybody, so its ports are published only to this machine (docs/http.md).
  command: [node, --data, /var/lib/tern, --members, "alpha:9000,beta:9000,gamma:9000", --service, kv,
    --trusted-network, --http, "0.0.0.0:8080", --http-insecure]
  healthcheck:
    test: [CMD, tern, health, /var/lib/tern]
    interval: 10s
    start_period: 60s
  restart: on-failure
  shm_size: 1g # 512 MiB, and 96 MiB for each client
  stop_grace_period: 60s

services:
  alpha:
    <<: *member
    hostname: alpha
    ports: ["127.0.0.1:8080:8080"]
    volumes: [alpha:/var/lib/tern]
  beta:
    <<: *member
    hostname: beta
    ports: ["127.0.0.1:8081:8080"]
    volumes: [beta:/var/lib/tern]
  gamma:
    <<: *member
    hostname: gamma
    ports: ["127.0.0.1:8082:8080"]
    volumes: [gamma:/var/lib/tern]

volumes:
  alpha:
  beta:
  gamma:
