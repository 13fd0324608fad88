# SQL Server in containers, for a first job (README.md) and for the tests (contributing/real-servers.md):
#
#   docker compose up --wait sqlserver-2022
#
# The images are Microsoft's; starting one accepts their licence. The time zone is none of UTC's, so that a local time shows.
x-server: &server
  platform: linux/amd64
  environment:
    ACCEPT_EULA: "Y"
    MSSQL_SA_PASSWORD: ${SSBROKER_SA_PASSWORD:-Try-it-2024}
    TZ: Asia/Tokyo
  healthcheck:
    # The port opens before sa can log in. Older images have sqlcmd in mssql-tools.
    test:
      - CMD-SHELL
      - >-
        PATH=/opt/mssql-tools18/bin:/opt/mssql-tools/bin:$$PATH SQLCMDPASSWORD="$$MSSQL_SA_PASSWORD"
        sqlcmd -S 127.0.0.1 -U sa -d msdb -C -b -Q "SELECT 1"
    interval: 5s
    timeout: 5s
    retries: 60

services:
  sqlserver-2019:
    <<: *server
    image: mcr.microsoft.com/mssql/server:2019-latest
    ports: ["127.0.0.1:14319:1433"]
  sqlserver-2022:
    <<: *server
    image: mcr.microsoft.com/mssql/server:2022-latest
    ports: ["127.0.0.1:14322:1433"]
  sqlserver-2025:
    <<: *server
    image: mcr.microsoft.com/mssql/server:2025-latest
    ports: ["127.0.0.1:14325:1433"]
