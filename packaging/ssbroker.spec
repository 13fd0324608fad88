# For packaging/build, which passes version, scripts and work: the folder with the tree and the list of its files.
Name: ssbroker
Version: %{version}
Release: 1
Summary: External activator and command line for SQL Server Service Broker
License: MIT OR Apache-2.0
Requires: /usr/sbin/useradd
Recommends: ca-certificates
# For Windows login.
Suggests: krb5-libs

# The tree comes as it is to be, and the same tree gives the same bytes.
%global debug_package %{nil}
%global __os_install_post %{nil}
%global _build_id_links none
%global _buildhost reproducible
%global use_source_date_epoch_as_buildtime 1
%global clamp_mtime_to_source_date_epoch 1
%global _binary_payload w6.gzdio
%global _rpmfilename %%{NAME}-%%{VERSION}-%%{RELEASE}.%%{ARCH}.rpm

%description
The activator launches handlers when messages arrive, and runs background jobs.
It also reads the configuration of Microsoft's External Activator. The included
emulator lets you try it without SQL Server.

%install
mkdir -p %{buildroot}
cp -a %{work}/root/. %{buildroot}

%post -f %{scripts}/installed
%preun -f %{scripts}/removing
%postun -f %{scripts}/removed

%files -f %{work}/rpm-files
%defattr(-,root,root)
