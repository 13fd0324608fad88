-- Inserts the missing rows for the @width slots of the route @route in the pool @pool. Returns one row: places, the
-- number of that route's rows that lead from the service @from to the service @to with the contract @contract.
SET NOCOUNT ON;
DECLARE @place int = 0;
WHILE @place < @width
BEGIN
    BEGIN TRY
        INSERT INTO [ssbroker].[pool_dialogs]
            (pool_name, route, place, from_service_name, to_service_name, contract_name)
        SELECT @pool, @route, @place, @from, @to, @contract
        WHERE NOT EXISTS (
            SELECT 1 FROM [ssbroker].[pool_dialogs] WHERE pool_name = @pool AND route = @route AND place = @place
        );
    END TRY
    BEGIN CATCH
        -- 2601 and 2627: a duplicate key, so another process has just inserted the row.
        IF ERROR_NUMBER() NOT IN (2601, 2627)
            THROW;
    END CATCH;
    SET @place += 1;
END;

SELECT COUNT(*) AS places
FROM [ssbroker].[pool_dialogs] WITH (NOLOCK)
WHERE pool_name = @pool AND route = @route
    AND from_service_name = @from AND to_service_name = @to AND contract_name = @contract;
