class Ssbroker < Formula
  desc "External activator and command line for SQL Server Service Broker"
  version "@VERSION@"
  license any_of: ["MIT", "Apache-2.0"]

  depends_on :macos

@PROGRAMS@  def install
    bin.install "ssbroker"
    pkgshare.install "reference", "sql"
    doc.install "licences-of-parts.txt"
    generate_completions_from_executable(bin/"ssbroker", "completions")
  end

  service do
    run [opt_bin/"ssbroker", "activator", "run", "--config", etc/"ssbroker/activator.toml"]
    keep_alive true
    error_log_path var/"log/ssbroker.log"
  end

  test do
    system bin/"ssbroker", "demo", "--messages", "10"
  end
end
