-- Removes the objects of `ssbroker bench` with their conversations.
IF EXISTS (SELECT 1 FROM sys.services WHERE name = N'ssbroker_bench/source') DROP SERVICE [ssbroker_bench/source];
IF EXISTS (SELECT 1 FROM sys.services WHERE name = N'ssbroker_bench/target') DROP SERVICE [ssbroker_bench/target];
IF OBJECT_ID(N'dbo.ssbroker_bench_source', N'SQ') IS NOT NULL DROP QUEUE dbo.ssbroker_bench_source;
IF OBJECT_ID(N'dbo.ssbroker_bench_target', N'SQ') IS NOT NULL DROP QUEUE dbo.ssbroker_bench_target;
IF EXISTS (SELECT 1 FROM sys.service_contracts WHERE name = N'ssbroker_bench/contract') DROP CONTRACT [ssbroker_bench/contract];
IF EXISTS (SELECT 1 FROM sys.service_message_types WHERE name = N'ssbroker_bench/message') DROP MESSAGE TYPE [ssbroker_bench/message];
IF EXISTS (SELECT 1 FROM sys.routes WHERE name = N'ssbroker_bench') DROP ROUTE ssbroker_bench;
