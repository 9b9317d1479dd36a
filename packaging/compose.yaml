# A secured cluster of three on one machine, with a key-value store. docs/install.md has the
# commands that create its secret, found it, and grant a caller's file.
#
# On three machines, and for a service of your own: docs/cluster.md.
name: tern

x-member: &member
  image: tern
  build: &image
    context: ..
    dockerfile: packaging/Dockerfile
  # Each member finds its own entry by its host name.
  command: [node, --data, /var/lib/tern, --members, "alpha:9000,beta:9000,gamma:9000", --service, kv,
    --certs, /mnt/cluster.pem, --http, "0.0.0.0:8080"]
  healthcheck:
    test: [CMD, tern, health, /var/lib/tern]
    interval: 10s
    start_period: 60s
  restart: on-failure
  shm_size: 1g # 512 MiB, and 96 MiB for each client
  stop_grace_period: 60s

services:
  certs:
    image: tern
    build: *image
    profiles: [setup]
    entrypoint: [tern, certs]
    volumes: ["secret:/var/lib/tern"]
  alpha:
    <<: *member
    hostname: alpha
    ports: ["127.0.0.1:8080:8080"]
    volumes: ["alpha:/var/lib/tern", "secret:/mnt:ro"]
  beta:
    <<: *member
    hostname: beta
    ports: ["127.0.0.1:8081:8080"]
    volumes: ["beta:/var/lib/tern", "secret:/mnt:ro"]
  gamma:
    <<: *member
    hostname: gamma
    ports: ["127.0.0.1:8082:8080"]
    volumes: ["gamma:/var/lib/tern", "secret:/mnt:ro"]

volumes:
  secret:
  alpha:
  beta:
  gamma:
