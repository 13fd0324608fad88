# yaml-language-server: $schema=https://aka.ms/winget-manifest.defaultLocale.1.9.0.schema.json
PackageIdentifier: ssbroker.ssbroker
PackageVersion: @VERSION@
PackageLocale: en-US
Publisher: the ssbroker authors
PackageName: ssbroker
License: MIT OR Apache-2.0
ShortDescription: "External activator, job runner and command line for SQL Server Service Broker"
Tags:
- queue
- service-broker
- sql-server
ManifestType: defaultLocale
ManifestVersion: 1.9.0
