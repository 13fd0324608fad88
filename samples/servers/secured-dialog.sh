#!/bin/sh
# An order and its reply between two servers, with transport security and dialog security.
set -eu
cd "$(dirname "$0")"
# shellcheck source=/dev/null
. ./common.sh
start_servers db1 db2

set_up db1 objects --topology shop.toml --side from
set_up db2 objects --topology shop.toml --side to

create_endpoint db1
create_endpoint db2
trust db1 db2

shop_web=$(set_up db1 dialog-security --topology shop.toml --side from)
order_desk=$(set_up db2 dialog-security --topology shop.toml --side to)
export OtherCertificate="$shop_web"
set_up db2 dialog-trust --topology shop.toml --side to
export OtherCertificate="$order_desk"
set_up db1 dialog-trust --topology shop.toml --side from

set_up db1 routes --topology shop.toml --side from --to-address TCP://db2:4022
set_up db2 routes --topology shop.toml --side to --to-address TCP://db2:4022 --from-address TCP://db1:4022

query db1 "DECLARE @dialog uniqueidentifier;
    BEGIN DIALOG @dialog FROM SERVICE [//shop/web] TO SERVICE '//shop/orders' ON CONTRACT [//shop/ordering] WITH ENCRYPTION = ON;
    SEND ON CONVERSATION @dialog MESSAGE TYPE [//shop/order] (N'ten chairs');"
query db2 "DECLARE @dialog uniqueidentifier, @order nvarchar(100);
    WAITFOR (RECEIVE TOP (1) @dialog = conversation_handle, @order = CAST(message_body AS nvarchar(100)) FROM dbo.OrderQueue), TIMEOUT 60000;
    SEND ON CONVERSATION @dialog MESSAGE TYPE [//shop/confirmed] (@order + N' are on their way');
    SELECT CONCAT(N'db2 received from ', USER_NAME(far_principal_id), N': ', @order)
    FROM sys.conversation_endpoints WHERE conversation_handle = @dialog;"
query db1 "WAITFOR (RECEIVE TOP (1) N'db1 received: ' + CAST(message_body AS nvarchar(100)) FROM dbo.WebQueue), TIMEOUT 60000;"
