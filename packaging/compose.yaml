# A cluster of three on one machine, with a key-value store: docker compose --file packaging/compose.yaml up
#
# On three machines, and for a service of your own: docs/cluster.md.
name: tern

x-member: &member
  image: tern
  build:
    context: ..
    dockerfile: packaging/Dockerfile
  command: [node, --service, kv]
  restart: on-failure
  shm_size: 1g # 512 MiB, and 96 MiB for each client
  stop_grace_period: 60s

x-settings: &settings
  AERON_ARCHIVE_DIR: /var/lib/tern/archive
  AERON_CLUSTER_DIR: /var/lib/tern/cluster
  # With these two, acknowledged commands survive a power cut (docs/durability.md).
  AERON_ARCHIVE_FILE_SYNC_LEVEL: 1
  AERON_ARCHIVE_CATALOG_FILE_SYNC_LEVEL: 1
  AERON_CLUSTER_MEMBERS: "\
    0,alpha:9002,alpha:9003,alpha:9004,alpha:0,alpha:8010|\
    1,beta:9002,beta:9003,beta:9004,beta:0,beta:8010|\
    2,gamma:9002,gamma:9003,gamma:9004,gamma:0,gamma:8010"
  AERON_CLUSTER_INGRESS_CHANNEL: aeron:udp
  AERON_CLUSTER_LEADER_HEARTBEAT_TIMEOUT: 2s
  TERN_CLUSTER_FOUNDING_NEEDS_ALL: "true"

services:
  alpha:
    <<: *member
    environment:
      <<: *settings
      AERON_CLUSTER_MEMBER_ID: 0
      AERON_CLUSTER_REPLICATION_CHANNEL: aeron:udp?endpoint=alpha:0
      AERON_ARCHIVE_CONTROL_CHANNEL: aeron:udp?endpoint=alpha:8010
      AERON_ARCHIVE_REPLICATION_CHANNEL: aeron:udp?endpoint=alpha:0
    volumes: [alpha:/var/lib/tern]
  beta:
    <<: *member
    environment:
      <<: *settings
      AERON_CLUSTER_MEMBER_ID: 1
      AERON_CLUSTER_REPLICATION_CHANNEL: aeron:udp?endpoint=beta:0
      AERON_ARCHIVE_CONTROL_CHANNEL: aeron:udp?endpoint=beta:8010
      AERON_ARCHIVE_REPLICATION_CHANNEL: aeron:udp?endpoint=beta:0
    volumes: [beta:/var/lib/tern]
  gamma:
    <<: *member
    environment:
      <<: *settings
      AERON_CLUSTER_MEMBER_ID: 2
      AERON_CLUSTER_REPLICATION_CHANNEL: aeron:udp?endpoint=gamma:0
      AERON_ARCHIVE_CONTROL_CHANNEL: aeron:udp?endpoint=gamma:8010
      AERON_ARCHIVE_REPLICATION_CHANNEL: aeron:udp?endpoint=gamma:0
    volumes: [gamma:/var/lib/tern]

volumes:
  alpha:
  beta:
  gamma:
