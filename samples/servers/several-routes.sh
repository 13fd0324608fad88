#!/bin/sh
# One service on db2 and db3, which db1 reaches through either of two gateways. Dialogs spread over both servers, and
# continue when a gateway stops.
set -eu
cd "$(dirname "$0")"
# shellcheck source=/dev/null
. ./common.sh
start_servers db1 db2 db3 gateway1 gateway2
folder=${work:?}

for server in db1 db2 db3 gateway1 gateway2; do create_endpoint $server; done
for gateway in gateway1 gateway2; do
    for server in db1 db2 db3; do trust $gateway $server; done
done

# The dialogs have transport security only. The sender needs a master key, and the targets let `public` send.
set_up db1 objects --topology shop.toml --side from
set_up db1 dialog-security --topology shop.toml --side from --anonymous
for server in db2 db3; do
    set_up $server objects --topology shop.toml --side to
    set_up $server dialog-trust --topology shop.toml --side to --anonymous
done

# location HOST SERVER: the database of SERVER, reached through HOST.
location() {
    broker=$(query "$2" "SELECT service_broker_guid FROM sys.databases WHERE name = N'Shop';")
    echo "{ address = 'TCP://$1:4022', broker = '$broker' }"
}
cat >"$folder/through-gateways.toml" <<END
from = { service = '//shop/web', brokers = [$(location gateway1 db1), $(location gateway2 db1)] }
to = { service = '//shop/orders', brokers = [$(location gateway1 db2), $(location gateway2 db2), $(location gateway1 db3), $(location gateway2 db3)] }
END
cat >"$folder/from-gateways.toml" <<END
from = { service = '//shop/web', brokers = [$(location db1 db1)] }
to = { service = '//shop/orders', brokers = [$(location db2 db2), $(location db3 db3)] }
END
set_up db1 routes --topology "$folder/through-gateways.toml" --side from
for server in db2 db3; do set_up $server routes --topology "$folder/through-gateways.toml" --side to; done
for gateway in gateway1 gateway2; do set_up $gateway forwarding --topology "$folder/from-gateways.toml"; done

send_fifty_orders() {
    query db1 "DECLARE @dialog uniqueidentifier, @sent int = 0;
        WHILE @sent < 50
        BEGIN
            BEGIN DIALOG @dialog FROM SERVICE [//shop/web] TO SERVICE '//shop/orders' ON CONTRACT [//shop/ordering] WITH ENCRYPTION = OFF;
            SEND ON CONVERSATION @dialog MESSAGE TYPE [//shop/order] (N'a chair');
            SET @sent += 1;
        END;"
    await_acknowledgements db1
}
send_fifty_orders
query gateway1 "ALTER ENDPOINT ServiceBroker STATE = STOPPED;"
send_fifty_orders
for server in db2 db3; do
    query $server "SELECT CONCAT(@@SERVERNAME, N' has ', COUNT(*), N' orders') FROM dbo.OrderQueue;"
done
