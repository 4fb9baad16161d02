# scripts/package has built everything, and defines package_version, built and packaging.
Name: rqlite
Version: %{package_version}
Release: 1
Summary: Relational database server: SQLite, replicated by Raft
# sbom.cdx.json has the licences of the libraries in the programs.
License: MIT
Requires(pre): /usr/sbin/useradd, /usr/sbin/groupadd

%global _buildhost localhost
%global _binary_payload w6.xzdio
%global _build_id_links none
%global __os_install_post %{nil}

%description
rqlited serves a SQLite database over HTTP. Several servers are a cluster that
keeps the database on each of them, and goes on while a majority of them runs.

rqlite is a shell for it, to run SQL and to import and export data. Programs
that talk to rqlite talk to this server unchanged.

%install
cp -a %{built}/stage/. %{buildroot}/
cd %{buildroot}
%{__strip} usr/bin/*
install -D -m 644 %{packaging}/debian/rqlite.rqlited.service usr/lib/systemd/system/rqlited.service
%{packaging}/instance-unit >usr/lib/systemd/system/rqlited@.service
install -D -m 644 -t usr/share/man/man1 %{built}/man/*.1
install -D -m 644 -t usr/share/man/man8 %{built}/man/*.8
gzip -9n usr/share/man/*/*
mkdir -p var/lib/rqlite

%pre
getent group rqlite >/dev/null || groupadd --system rqlite
getent passwd rqlite >/dev/null ||
  useradd --system --gid rqlite --home-dir /var/lib/rqlite --no-create-home --shell /sbin/nologin rqlite

# As the Debian package does: an upgrade restarts a node that runs or is enabled, unless the
# check in its reload fails.
%post
if [ -d /run/systemd/system ]; then
  restart() {
    if systemctl --quiet is-active "$1" && ! systemctl reload "$1"; then
      echo "$1 keeps running the old release: correct the errors in 'journalctl -u $1', and restart it." >&2
    else
      systemctl restart "$1"
    fi
  }
  systemctl daemon-reload
  if [ "$1" -gt 1 ] && { systemctl --quiet is-active rqlited || systemctl --quiet is-enabled rqlited; }; then
    restart rqlited
  fi
  for unit in $(systemctl list-units --plain --no-legend --state=active,activating 'rqlited@*' | cut -d ' ' -f 1); do
    restart "$unit"
  done
fi || :

%preun
if [ "$1" = 0 ] && [ -d /run/systemd/system ]; then
  systemctl disable --now rqlited
  systemctl stop 'rqlited@*'
  systemctl --quiet disable rqlited@.service
fi || :

%postun
if [ "$1" = 0 ] && [ -d /run/systemd/system ]; then
  systemctl daemon-reload
fi || :

%files
/usr/bin/*
/usr/lib/systemd/system/rqlited.service
/usr/lib/systemd/system/rqlited@.service
/usr/share/man/*/*
%license /usr/share/doc/rqlite
%dir /etc/rqlite
%dir /etc/rqlite/databases
%config(noreplace) /etc/rqlite/rqlited.conf
# A removal keeps it, unless it is empty.
%dir %attr(0750, rqlite, rqlite) /var/lib/rqlite
