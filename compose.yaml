# SQL Server in containers, for the tests that run on a real server: contributing/real-servers.md. One of them, or all:
#
#   docker compose up --wait sqlserver-2022
#
# The images are Microsoft's; starting one accepts their licence. The time zone is none of UTC's, so that a local time shows.
x-server: &server
  environment:
    ACCEPT_EULA: "Y"
    MSSQL_SA_PASSWORD: ${SSBROKER_SA_PASSWORD:-Try-it-2024}
    TZ: Asia/Tokyo
  healthcheck:
    test: ["CMD", "bash", "-c", "exec 3<>/dev/tcp/127.0.0.1/1433"]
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
