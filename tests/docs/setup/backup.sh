# Starts the cluster of docs/cluster.md, with a count of 5, for docs/backup.md to copy and restore.
members='0,alpha:9002,alpha:9003,alpha:9004,alpha:0,alpha:8010'
members+='|1,beta:9002,beta:9003,beta:9004,beta:0,beta:8010'
members+='|2,gamma:9002,gamma:9003,gamma:9004,gamma:0,gamma:8010'
id=0
for host in alpha beta gamma; do
    ssh $host 'cat >node.properties' <<EOF
aeron.cluster.member.id=$id
aeron.archive.control.channel=aeron:udp?endpoint=$host:8010
aeron.archive.replication.channel=aeron:udp?endpoint=$host:0
aeron.cluster.replication.channel=aeron:udp?endpoint=$host:0
aeron.cluster.members=$members
aeron.cluster.ingress.channel=aeron:udp
aeron.dir=/dev/shm/aeron-node
aeron.archive.dir=/var/lib/aeron/archive
aeron.cluster.dir=/var/lib/aeron/cluster
aeron.archive.file.sync.level=1
aeron.archive.catalog.file.sync.level=1
EOF
    id=$((id + 1))
    ssh $host tern node --service counter node.properties >$host.log &
done
for host in alpha beta gamma; do
    until grep ready $host.log; do sleep 0.1; done
done
tern counter add 5 --endpoints alpha:9002,beta:9002,gamma:9002
