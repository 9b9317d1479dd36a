#!/usr/bin/env bash
# A caller for nat_test.py. Each attempt goes to the next of the URLs in the arguments.
set -eu
while read -r key command; do
    while :; do
        set -- "${@:2}" "$1"
        response=$(curl -s --max-time 5 -w '%{http_code}' -H "Idempotency-Key: $key" -d "$command" "$1/v1/call") &&
            [[ $response != *503 ]] && break
        sleep 0.05
    done
    echo "$key ${response%200}"
done
