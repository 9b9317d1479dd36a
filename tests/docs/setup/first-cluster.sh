# What `./dev example` runs once it has built the member.
PYTHONPATH=$CHECKOUT/clients/python/src python3 "$CHECKOUT/examples/exchange/run.py" \
    example_order_book_member --data build/example >example.log &
until grep -s '^Open http://127.0.0.1:8080$' example.log; do
    kill -0 $!
    sleep 0.1
done
