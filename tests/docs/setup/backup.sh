# Starts the cluster of docs/cluster.md, with a count of 5, for docs/backup.md to copy and restore.
members=alpha:9000,beta:9000,gamma:9000
for host in alpha beta gamma; do
    ssh $host tern node --data /var/lib/tern --members $members --service counter --trusted-network -Dtern.cluster.join=false >$host.log &
done
for host in alpha beta gamma; do
    until grep ready $host.log; do sleep 0.1; done
done
tern counter add 5 --endpoints $members
