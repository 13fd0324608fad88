-- Which columns ssbroker.work_items has. The first query raises the error of a missing table or permission.
SELECT TOP (0) id FROM [ssbroker].[work_items] WITH (NOLOCK);
SELECT COL_LENGTH(N'ssbroker.work_items', N'lost_leases') AS jobs, COL_LENGTH(N'ssbroker.work_items', N'started') AS holder;
