//! The ASP.NET Core receiver that `activator init --jobs --language csharp` writes for an HTTP application. Pure.

pub(super) const PROGRAM: &str = include_str!("receivers/JobReceiver.cs");

pub(super) const PROJECT: &str = concat!(
    r#"<Project Sdk="Microsoft.NET.Sdk.Web">
  <PropertyGroup>
    <!-- The version of the installed SDK, which must be 8 or later. -->
    <TargetFramework>net$(BundledNETCoreAppTargetFrameworkVersion)</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
    <UseAppHost>false</UseAppHost>
    <!-- SsBroker is in no public feed. Before you add a feed here, map SsBroker to this folder in nuget.config. -->
    <RestoreSources>$(MSBuildProjectDirectory)</RestoreSources>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="SsBroker" Version=""#,
    env!("CARGO_PKG_VERSION"),
    r#"" />
  </ItemGroup>
</Project>
"#
);

/// A job that the program handles.
pub(super) const FIRST_JOB: &str = r#"{"type":"Hello","name":"Ann"}"#;

/// How the project in `folder` gets its package, which is in no public feed. `plain` has the receiver without it.
pub(super) fn package_step(folder: &str, plain: &str) -> String {
    format!(
        "These steps use {folder}, which needs the .NET SDK 8 or later and the package SsBroker (\"Jobs in .NET\" in the manual).\n\
         The alternative in {plain} needs no package, and is only for local development. Delete the one that you do not use.\n\
         Run `dotnet pack ssbroker/dotnet/SsBroker --output {folder}` first, where `ssbroker` is the path of your clone."
    )
}
