# shellcheck shell=bash
# Source this file in the root of the repository. It puts the SDK of `.ci/install dotnet` on PATH, if that is installed.
if [ -f target/dotnet/installed ]; then
  export DOTNET_ROOT=$PWD/target/dotnet/lib/dotnet
  export PATH=$DOTNET_ROOT:$PATH
fi
# The SDK contacts no server and creates no development certificate.
export DOTNET_NOLOGO=1 DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE=1
export DOTNET_GENERATE_ASPNET_CERTIFICATE=false
# No build server outlives its build.
export MSBUILDDISABLENODEREUSE=1 DOTNET_CLI_USE_MSBUILD_SERVER=0 UseSharedCompilation=false
# The programs are short-lived and share the processor with other checks. So they neither spin while they wait, nor
# compile their methods a second time.
export DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0 DOTNET_gcServer=0 DOTNET_TC_CallCounting=0 DOTNET_TieredPGO=0
