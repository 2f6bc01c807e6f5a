#!/bin/sh
# Installs holdmail, upgrades it or removes it. "sh install.sh --help" explains how.
set -eu

# The URL of the folder with the release. packaging/dist writes it into the copy that is published.
published=''

# This file below the folder "share" has the fingerprint of an installed program that was built from source code.
record=holdmail/built-from

usage() {
	cat <<'END'
usage: sh install.sh [--run | --pull] [--prefix DIR] [--dry-run]
       sh install.sh --uninstall [--purge] [--dry-run]

Installs or upgrades holdmail. If the machine has systemd, it also starts the relay as a service.
  with sudo      /usr/local/bin/holdmail, with a service that starts at boot
  without sudo   ~/.local/bin/holdmail, with a service that runs while you are logged in

If you have first installed it without sudo, the run with sudo moves your mail and settings
to the machine's service, unless that service already has mail or settings.

In a checkout, the script builds the program, and downloads Go 1.27 if the machine has none.
With sudo, it skips the build if you have already installed the same source code.
In an unpacked release, it uses the program there. Elsewhere it downloads a release.

  --run         run the relay in this terminal if it cannot run as a service
  --pull        install no relay, but the service that fetches webhooks from one
                (holdmail pull); use it on the home computer, without sudo
  --prefix DIR  install DIR/bin/holdmail, and no service
  --uninstall   remove the program and its services, but keep the mail, the settings
                and Tor's onion address
  --purge       with --uninstall: remove those as well, but keep the backups
  --dry-run     print the commands that would change something, and run none of them
  --help        print this text

Environment variables:
  HOLDMAIL_RELEASES       URL of the folder from which to download a release
  HOLDMAIL_GO_DOWNLOADS   URL of a mirror from which to download Go
END
}

say() { printf '%s\n' "$*"; }

die() {
	printf 'install.sh: %s\n' "$*" >&2
	exit 1
}

# change runs a command that changes something outside the script's temporary folder.
change() {
	if [ $dry = yes ]; then
		say "would run: $*"
	else
		"$@"
	fi
}

# cleanup also starts a relay that the script has stopped, however the script ends.
cleanup() {
	[ $undo = no ] || restore_files
	[ -z "$work" ] || rm -rf "$work"
	[ $dry = yes ] || rm -f "$bin/holdmail.new" # still there after a failure
	[ $stopped = no ] || manager start holdmail
}

# manager runs systemctl for the services of the machine, or for this user's services.
manager() {
	if [ "$(id -u)" -eq 0 ]; then systemctl "$@"; else systemctl --user "$@"; fi
}

# --- where the binary comes from

# find_files sets $files to a folder with the binary and the folder systemd, and $work to a temporary one.
find_files() {
	trap cleanup EXIT
	trap 'exit 1' HUP INT TERM PIPE
	work=$(mktemp -d)
	# If the script comes through a pipe, the current folder has nothing to do with it.
	case ${0##*/} in
	install.sh) here=$(cd "$(dirname "$0")" && pwd -P) ;;
	*) here= ;;
	esac
	# In a folder such as /tmp, any user may have put files beside the script.
	open=$([ -z "$here" ] || find "$here" -prune -perm -0002)
	find_board
	if [ -n "$here" ] && [ -f "$here/go.mod" ]; then
		[ -z "$open" ] || die "every user may change the source code in $here; if you trust it, run chmod -R o-w on that folder"
		from_source
	elif [ -n "$here" ] && [ -z "$open" ] && [ -f "$here/holdmail" ]; then
		files=$here
		check_width
	else
		download
	fi
	unset HOLDMAIL_RELEASES HOLDMAIL_GO_DOWNLOADS # the relay warns about settings that it does not know
}

# find_board goes by the system and not by its kernel, which has 64 bits on many a 32-bit
# Raspberry Pi OS. systemd filters the calls only of programs that are of its own kind.
find_board() {
	bits=$(getconf LONG_BIT 2>/dev/null) || bits=
	board='' goarch='' goarm=''
	case $(uname -m)/$bits in
	x86_64/32) goarch=386 ;;
	x86_64/*) board=amd64 goarch=amd64 ;;
	aarch64/32 | armv[78]*) board=armv7 goarch=arm goarm=7 ;;
	aarch64/*) board=arm64 goarch=arm64 ;;
	armv6*) board=armv6 goarch=arm goarm=6 ;;
	esac
}

# check_width refuses a 64-bit binary on a 32-bit board. The fifth byte of an ELF file tells.
check_width() {
	[ "$goarch" != arm ] || [ "$(head -c 5 "$files/holdmail")" != "$(printf '\177ELF\002')" ] ||
		die "$files/holdmail is a 64-bit program, and this system is 32-bit: use holdmail-linux-$board.tar.gz"
}

# from_source also works without git. The program then may not know its version and its date.
from_source() {
	[ -f "$here/packaging/with-go" ] || die "$here is not a complete checkout of holdmail: clone it again, or move this script out of it"
	version=$(VERSION='' sh "$here/packaging/version" 2>/dev/null) || version=
	files=$work
	content=$(hash_source) || content=
	reuse_build || build
	[ $dry = no ] || return 0
	cp -r "$here/systemd" "$here/packaging/share" "$here/packaging/copy-database" "$work/"
	# A file may have changed during the build.
	if [ -n "$content" ] && [ "$content" = "$(hash_source)" ]; then
		mkdir -p "$work/share/holdmail"
		fingerprint "$version" >"$work/share/$record"
	fi
}

build() (
	say "building holdmail ${version:+$version }from the source code in $here; this can take minutes"
	[ "$(id -u)" -ne 0 ] || use_roots_folders
	if [ $dry = yes ]; then
		sh "$here/packaging/with-go" --dry-run
		return
	fi
	commit_time=$(SOURCE_DATE_EPOCH='' sh "$here/packaging/version" --time 2>/dev/null) || commit_time=
	sh "$here/packaging/with-go" true # prints errors of its own
	CGO_ENABLED=0 GOOS=linux GOARCH=$goarch GOARM=$goarm sh "$here/packaging/with-go" \
		go build -C "$here" -trimpath -buildvcs=false -ldflags "-s -w -X main.version=$version -X main.commitTime=$commit_time" \
		-o "$work/holdmail" ./cmd/holdmail ||
		die "the build failed, and nothing was installed. It needs the Internet, free memory, and space in ${TMPDIR:-/tmp} and in $HOME: fix the cause above, and run this command again"
)

# use_roots_folders keeps Go's downloads, caches and counters out of a user's folders, which "sudo -E" and "su -m" pass on.
use_roots_folders() {
	for name in HOME XDG_CACHE_HOME XDG_CONFIG_HOME GOENV GOPATH GOCACHE GOMODCACHE GOTMPDIR; do
		path=$(printenv $name) || continue
		while [ -n "$path" ]; do
			[ ! -e "$path" ] || [ "$(stat -L -c %u "$path")" -eq 0 ] || unset $name
			case $path in
			*/*) path=${path%/*} ;;
			*) path= ;;
			esac
		done
	done
	[ -n "${HOME:-}" ] || HOME=$(home_of 0)
	export HOME="${HOME:-/root}"
}

home_of() { getent passwd "$1" 2>/dev/null | cut -d : -f 6; }

# hash_source prints a checksum of the names and the content of all files that can go into the program. Those are this
# script, Go's files beside it, and the folders with Go code, without their tests. It fails if the build may also read other folders.
hash_source() (
	cd "$here" || exit
	[ ! -e go.work ] && ! grep -qs '=>[[:space:]]*"*[./]' go.mod || exit
	export LC_ALL=C
	set -- install.sh go.*
	for folder in */; do
		[ -z "$(find -L "./$folder" -name '*.go' 2>/dev/null | head -n 1)" ] || set -- "$@" "./$folder"
	done
	sums=$(find -L "$@" \( -name '.*' -o -name testdata -o -name node_modules -o -name '*_test.go' \) -prune -o -type f -exec sha256sum {} + 2>/dev/null) || exit
	say "$sums" | sort | sha256sum
)

# fingerprint prints a checksum that ties the program in $work to the source code, a version and this kind of board.
fingerprint() { # fingerprint VERSION
	say "$content $1 ${goarch:-$(uname -m)}$goarm $(sha256sum <"$work/holdmail")" | sha256sum | cut -c 1-64
}

# reuse_build lets root copy a program that was installed from the same source code into $work, because root has
# neither the user's Go nor the user's caches.
reuse_build() {
	[ "$(id -u)" -eq 0 ] && [ -n "$content" ] || return 1
	for place in "${bin%/bin}" "$(home_of "${SUDO_USER:-root}")/.local" "$(home_of "$(stat -L -c %u "$here/install.sh")")/.local" "${HOME:-}/.local"; do
		program=$place/bin/holdmail
		if [ ! -f "$program" ] || [ -L "$program" ] || ! is_trusted "$place/share/$record"; then continue; fi
		# The copy is checked, because the original may change at any time.
		cat "$program" >"$work/holdmail" || continue
		# Root may see "+dirty" for a file that only the user's git ignores.
		for built in "$version" "${version%+dirty}"; do
			[ "$(head -c 64 "$place/share/$record")" = "$(fingerprint "$built")" ] || continue
			version=$built
			say "using $program, which was built from the same source code"
			return
		done
	done
	rm -f "$work/holdmail"
	return 1
}

# is_trusted reports whether only somebody who can run anything as root anyway may write a file. The folders above it
# count too, because their owners can replace the file.
is_trusted() { # is_trusted FILE
	[ -n "$(find "$1" -prune -type f ! -perm -0020 ! -perm -0002 2>/dev/null)" ] || return 1
	path=$1
	while [ "$path" != "${path%/*}" ]; do
		can_be_root "$(stat -c %u "$path")" || return 1
		path=${path%/*}
	done
	[ -z "$path" ]
}

# can_be_root reports whether a user is root, the owner of this script, or a caller with full rights for sudo.
can_be_root() { # can_be_root UID
	case $1 in
	0 | "$(stat -L -c %u "$here/install.sh")") ;;
	"$(id -u "${SUDO_USER:-root}")") sudo -n -l -U "$SUDO_USER" /bin/sh >/dev/null 2>&1 ;;
	*) return 1 ;;
	esac
}

download() {
	releases=${HOLDMAIL_RELEASES:-$published}
	[ -n "$releases" ] ||
		die "nothing to install: run \"sh install.sh\" in a checkout or an unpacked release. Other users must not be able to write to that folder. To download a release instead, set HOLDMAIL_RELEASES to its URL"
	[ -n "$board" ] || die "there is no release for $(uname -m)${bits:+ with $bits bits}: run this script in a checkout of the source code"
	archive=holdmail-linux-$board.tar.gz
	files=$work/holdmail
	say "downloading $releases/$archive"
	[ $dry = no ] || return 0
	fetch "$archive"
	fetch SHA256SUMS
	sum=$(grep "  $archive\$" "$work/SHA256SUMS") || die "SHA256SUMS does not list $archive"
	(cd "$work" && say "$sum" | sha256sum -c - >/dev/null 2>&1) || die "$archive is damaged: its checksum is not the one in SHA256SUMS. Run this command again"
	tar -xzf "$work/$archive" -C "$work"
}

fetch() { # fetch FILE
	if command -v curl >/dev/null 2>&1; then
		curl -fsSL -o "$work/$1" "$releases/$1" || die "$releases/$1 cannot be downloaded"
	elif command -v wget >/dev/null 2>&1; then
		wget -q -O "$work/$1" "$releases/$1" || die "$releases/$1 cannot be downloaded"
	else
		die "curl or wget is needed to download holdmail"
	fi
}

# --- install

# install_binary replaces the binary in one step, also while a relay is running.
install_binary() {
	change mkdir -p "$bin"
	change install -m 0755 "$files/holdmail" "$bin/holdmail.new"
	[ $service = no ] || check_other_relays
	if [ $takeover = yes ]; then
		save_files
	elif [ $service = yes ] && [ -e "$bin/holdmail" ] && ! cmp -s "$files/holdmail" "$bin/holdmail"; then
		change check_settings
		try_on_database
	fi
	# After a power cut there must be no empty binary, and no new version without the backup.
	change sync
	change mv -f "$bin/holdmail.new" "$bin/holdmail"
	[ $dry = yes ] || say "installed $bin/holdmail"
}

# check_other_relays asks the new version whether the relay of the user behind sudo is to be taken
# over, and whether another relay has the port. The exit codes are those of its package takeover.
check_other_relays() {
	if [ $dry = yes ]; then
		say "would check that the port is free; with sudo, would take over your own relay unless the machine's relay has mail or settings"
		return
	fi
	status=0
	other_relays=$(with_settings "$bin/holdmail.new" --take-over check) || status=$?
	[ $status -ne 11 ] || die "nothing was changed"
	[ $status -ne 10 ] || takeover=yes
	[ $status -lt 128 ] || die "the check for other relays was interrupted, and nothing was changed"
}

# takeover_files lists what is written before a takeover is final. The drop-ins are last, because
# one of them keeps the service from starting meanwhile.
takeover_files() {
	say "$bin/holdmail" "$settings/holdmail.env" "$settings/not-restored" "$units/multi-user.target.wants/holdmail.service" \
		"$units/holdmail.service" "$units/holdmail-backup.service" "$units/holdmail-backup.timer" "$units/holdmail.service.d"
}

copy_if_there() { # copy_if_there FROM TO
	if [ -e "$1" ] || [ -L "$1" ]; then cp -a "$1" "$2"; fi
}

save_files() {
	mkdir "$work/before"
	for path in $(takeover_files); do
		copy_if_there "$path" "$work/before/$(say "$path" | tr / _)"
	done
	undo=yes
}

restore_files() {
	trap '' HUP INT TERM PIPE
	for path in $(takeover_files); do
		rm -rf "$path" "$path.new"
		copy_if_there "$work/before/$(say "$path" | tr / _)" "$path"
	done
	rmdir "$settings" 2>/dev/null || true # not empty
	manager daemon-reload
	sync
}

# take_over leaves signals to the program, which either finishes or undoes its changes.
take_over() {
	! manager is-active --quiet holdmail || stopped=yes
	trap : HUP INT TERM PIPE
	status=0
	"$bin/holdmail" --take-over run || status=$?
	[ $status -ne 12 ] || die "the takeover failed, and everything is as before"
	undo=no stopped=no
	trap 'exit 1' HUP INT TERM PIPE
	[ $status -eq 0 ] || die "the takeover of your relay is not finished, but its mail is still in its data folder: run this command again"
}

# is_retired reports whether the owner has disabled and stopped the relay, as after a move to another machine.
is_retired() {
	[ $service = yes ] && [ -e "$units/holdmail.service" ] && [ -e "$settings/holdmail.env" ] && [ ! -e "$units/holdmail.unfinished" ] &&
		! manager is-enabled --quiet holdmail && manager show --property ActiveState --value holdmail | grep -qxE 'inactive|failed'
}

# check_taken_over keeps a user from starting a second relay with the old copy of the mail. Once the
# machine's service is gone, the user's relay gets its settings back.
check_taken_over() {
	[ "$(id -u)" -ne 0 ] && [ $pull = no ] && [ -z "$prefix" ] || return 0
	[ -e "$settings/holdmail.env.taken-over" ] && [ ! -e "$settings/holdmail.env" ] || return 0
	[ ! -e /etc/systemd/system/holdmail.service ] ||
		die "the machine's service has taken over your relay: upgrade it with sudo sh install.sh"
	say "the machine's service is gone, so your own relay returns, with the mail and the settings that it had before the takeover"
	change mv "$settings/holdmail.env.taken-over" "$settings/holdmail.env"
}

# briefly runs a command. If it succeeds, only the first lines of its output are printed.
briefly() { # briefly LINES COMMAND...
	lines=$1
	shift
	"$@" >"$work/output" 2>&1 || { cat "$work/output"; return 1; }
	head -n "$lines" "$work/output"
}

# install_help installs the manual page, the completions for bash, zsh and fish, and the record of a build.
install_help() {
	change mkdir -p "$share"
	change cp -r "$files/share/." "$share/"
}

# report_settings passes on the program's warnings about its settings, except those that check_settings has printed.
report_settings() { # report_settings COMMAND...
	echo >>"$work/warned" # for busybox, an empty file matches every line
	"$@" config check 2>&1 >/dev/null | grep -vxFf "$work/warned" >&2 || true
}

# check_settings lets the new version read the relay's settings. If one is wrong, the exit code is 78.
check_settings() {
	status=0
	with_settings "$bin/holdmail.new" config check >/dev/null 2>"$work/warned" || status=$?
	cat "$work/warned" >&2
	[ $status -ne 78 ] || die "the new version cannot use this relay's settings, so the old version stays"
}

# try_on_database stops the relay, tests the new version on a copy of the database, and makes
# a backup. If one of them fails, the old version starts again. The script never restores the
# backup, because the relay may have taken mail since.
try_on_database() {
	if [ $dry = yes ]; then
		data=$(data_folder)
	else
		data=$(setting "$bin/holdmail.new" HOLDMAIL_DATA) ||
			die "the new version cannot use this relay's mail, so the old version stays"
	fi
	if [ ! -f "$data/holdmail.db" ]; then
		[ $dry = yes ] || check_data_disk
		return
	fi
	data=$(cd "$data" && pwd -P)
	say "testing the new version on a copy of the mail; the relay is stopped meanwhile"
	[ $dry = yes ] || [ $retired = yes ] || stopped=yes
	change manager stop holdmail
	change briefly 1 in_data_folder "$bin/holdmail.new" check holdmail.db ||
		die "the new version cannot use this relay's mail, so the old version stays"
	change sh "$files/copy-database" "$data" || die "the backup of the mail cannot be written, so the old version stays"
}

# check_data_disk refuses an upgrade while the database is missing from a folder that the owner has chosen. The relay starts
# as soon as that disk is back, and the new version would then convert the database without a test and a backup.
check_data_disk() {
	[ "$data" != "$(default_folder)" ] && setting "$bin/holdmail.new" ARCHON_DIDCOMM_DB | grep -qix bolt || return 0
	die "$data/holdmail.db is missing, so the new version cannot be tested on the mail, and the old version stays. Mount that disk, and run this command again. If the disk is lost, run this script with --uninstall first"
}

# in_data_folder runs a command in the data folder as its owner. Root must not write there: an
# attacker who controls the relay could have put a link to a file of the system in that place.
# The owner may not open the folders above, so paths are relative.
in_data_folder() (
	cd "$data" || exit
	if [ "$(id -u)" -eq 0 ]; then
		set -- setpriv --reuid "$(stat -c %u .)" --regid "$(stat -c %g .)" --clear-groups --no-new-privs "$@"
	fi
	"$@"
)

# setting asks a program for the value that a setting of the service has.
setting() { # setting PROGRAM NAME
	with_settings "$1" config get "$2"
}

# with_settings runs a command of holdmail for the relay that this script installs.
with_settings() {
	env HOLDMAIL_ENV_FILE="$settings/holdmail.env" "$@"
}

default_folder() {
	if [ "$(id -u)" -eq 0 ]; then
		say /var/lib/holdmail
	else
		say "${XDG_STATE_HOME:-$HOME/.local/state}/holdmail"
	fi
}

# is_default also knows the place where an upgrade may have left the default folder.
is_default() { [ "$1" = "$(default_folder)" ] || [ "$1" = /var/lib/private/holdmail ]; }

# data_folder asks the installed program, which may be gone or too old to answer.
data_folder() {
	if setting "$bin/holdmail" HOLDMAIL_DATA 2>/dev/null; then
		return
	elif line=$(grep -s '^[^#]*HOLDMAIL_DATA' "$settings/holdmail.env"); then
		named=$(say "$line" | sed -n '$!d; s/^[^=]*= *//; s/[[:space:]][[:space:]]*#.*//; p' | tr -d "\"'\r")
		say "${named:-the folder that the setting HOLDMAIL_DATA names}"
	else
		default_folder
	fi
}

# install_unit installs a unit file and its settings file, which is never overwritten.
install_unit() { # install_unit FILE UNIT SETTINGS
	change mkdir -p "$units" "$settings"
	change install -m 0644 "$files/systemd/$1" "$units/$2.new"
	[ "$2" != holdmail-pull.service ] || keep_umask "$units/$2"
	[ -e "$settings/$3" ] || change cp "$files/systemd/$3" "$settings/$3.new"
	change sync # systemd never starts an empty unit, which a power cut could leave
	change mv -f "$units/$2.new" "$units/$2"
	[ -e "$settings/$3" ] || change mv "$settings/$3.new" "$settings/$3"
}

# keep_umask gives UNIT.new the umask of the unit that it replaces, because scripts may rely on it.
keep_umask() { # keep_umask UNIT
	kept=$(grep -sx 'UMask=[0-7]*' "$1" | tail -n 1)
	[ -z "$kept" ] || change sed -i "s/^UMask=.*/$kept/" "$1.new"
}

# admit_operator lets the user behind sudo see the status of a new relay. It needs a group
# that is this user's alone, as Debian makes them.
admit_operator() {
	[ "$(id -u)" -eq 0 ] && [ "${SUDO_USER:-root}" != root ] && [ $upgrade = no ] || return 0
	[ "$(id -gn "$SUDO_USER")" = "$SUDO_USER" ] || return 0
	[ $dry = yes ] || sed "s/@GROUP@/$(id -g "$SUDO_USER")/" "$files/systemd/operator.conf" >"$work/operator.conf"
	change install -D -m 0644 "$work/operator.conf" "$units/holdmail.service.d/operator.conf"
}

# start_failure prints why the relay does not start. systemd forgets the reason while it tries again.
start_failure() {
	while state=$(manager show --property SubState,StatusText holdmail) && say "$state" | grep -q '^SubState=start'; do
		sleep 1
	done
	reason=$(say "$state" | sed -n 's/^StatusText=//p')
	# The relay says nothing if systemd fails before it, as with a missing disk. Then doctor finds the cause.
	[ -n "$reason" ] || with_settings "$bin/holdmail" doctor relay >&2 2>/dev/null || true
	say "${reason:-systemd reports $(manager show --property Result --value holdmail)}"
}

# run_selftest prints the steps for a new relay, and after a failure. Otherwise it prints those that are marked as warnings.
run_selftest() {
	[ "$upgrade" = yes ] || { with_settings "$bin/holdmail" selftest 2>&1; return; }
	briefly 0 with_settings "$bin/holdmail" selftest || return
	grep -E '^(warn|    ) ' "$work/output" || true
	say PASS
}

# status_field prints the first string with a name in the JSON of the relay's status.
status_field() { say "$relay_status" | grep -o "\"$1\":\"[^\"]*" | sed -n '1s/.*"//p'; }

install_service() {
	upgrade=no
	[ ! -e "$units/holdmail.service" ] || [ $takeover = yes ] || upgrade=yes
	# Without this mark, an installation that ends before it has enabled the service would look like a retired relay.
	[ $upgrade$takeover != nono ] || change install -D -m 0644 /dev/null "$units/holdmail.unfinished"
	admit_operator
	unit=holdmail.service
	[ "$(id -u)" -eq 0 ] || unit=holdmail-user.service
	install_unit $unit holdmail.service holdmail.env
	# Older versions warn about a setting that they do not know.
	if [ "$(systemctl --version | sed -n '1s/^systemd \([0-9]*\).*/\1/p')" -ge 254 ]; then
		change install -D -m 0644 "$files/systemd/retries.conf" "$units/holdmail.service.d/retries.conf"
	fi
	if [ "$(id -u)" -eq 0 ]; then
		change install -m 0644 "$files/systemd/holdmail-backup.service" "$files/systemd/holdmail-backup.timer" "$units/"
		change "$bin/holdmail" --update-drop-ins || true # it has said why, and the service still works
	fi
	change manager daemon-reload
	if [ $takeover = yes ]; then
		take_over
		install_help
	elif [ $retired = yes ]; then
		[ "$(id -u)" -eq 0 ] && systemctl='sudo systemctl' || systemctl='systemctl --user'
		say "the relay stays disabled and stopped; to start it:  $systemctl enable --now holdmail"
		return
	fi
	change manager enable --quiet holdmail
	change rm -f "$units/holdmail.unfinished"
	stopped=no
	[ ! -e "$units/holdmail.service.d/restore-is-unfinished.conf" ] ||
		die "holdmail is installed, but a restore was interrupted: run holdmail restore again"
	[ $takeover = yes ] || change manager restart holdmail ||
		die "the relay does not start: $(start_failure); see $log"
	change run_selftest || die "the relay runs, but its selftest fails; see $log"
	resume_backups
	[ $dry = no ] || return 0
	relay_status=$(with_settings "$bin/holdmail" status --json 2>/dev/null) || relay_status=
	address=$(status_field forSenders)
	address=${address:-$(status_field url)} # an older program only lists its addresses
	address=${address%"$(setting "$bin/holdmail" HOLDMAIL_BASE_PATH)"}
	[ $upgrade = yes ] || say
	[ -z "$address" ] || say "address:   $address"
	if [ $upgrade = no ]; then
		say "settings:  $settings/holdmail.env"
		say "log:       $log"
		say
		has_identity || say "to send and read messages, create your identity:  $bin/holdmail identity new --relay ${address:-URL}"
	fi
	report_settings with_settings "$bin/holdmail"
	advise
	[ -z "$other_relays" ] || say "$other_relays"
}

# has_identity reports whether the user, or the user behind sudo, has created an identity.
has_identity() {
	[ -e "$settings/identity.json" ] || [ -e "$(home_of "${SUDO_USER:-$(id -u)}")/.config/holdmail/identity.json" ]
}

# advise names the next step, if something is not set up.
advise() {
	if [ "$(id -u)" -ne 0 ]; then
		if [ ! -e "/var/lib/systemd/linger/$(id -un)" ]; then
			say "the relay stops when you log out; to keep it running, and start it at boot:  sudo sh install.sh"
			say "if you cannot use sudo, this does the same for your own relay:  loginctl enable-linger"
		elif [ $upgrade = no ]; then
			say "for Tor and nightly backups, make it the machine's service:  sudo sh install.sh"
		fi
		return
	fi
	missing=
	case $address in
	https:*) ;; # it may be from the certificate files
	*) [ -z "$relay_status" ] || [ -n "$(status_field endpoint)" ] || missing=", an address for others" ;;
	esac
	[ -e "$settings/backup.json" ] || manager is-enabled --quiet holdmail-backup.timer || missing="$missing, backups"
	[ -n "$(setting "$bin/holdmail" HOLDMAIL_ALERT_URL)" ] || missing="$missing, alerts"
	[ -z "$missing" ] || say "set up ${missing#, }:  sudo holdmail setup"
}

# The user service needs settings, so this function does not start it.
install_pull() {
	install_unit holdmail-pull.service holdmail-pull.service pull.env
	change manager daemon-reload 2>/dev/null || true # fails in a shell without a login session
	say "four steps are left until webhooks arrive here:"
	say "1. get a setup code for your relay's URL:     $bin/holdmail pair --relay URL"
	say "2. on the relay's machine, enter that code:   sudo holdmail setup --home CODE"
	say "3. create a webhook URL that runs a script:   $bin/holdmail hook new github --to ./SCRIPT"
	say "4. start the service that fetches webhooks:   $bin/holdmail setup --pull"
}

# each_user lets root call a function for each user. $own and $unit are where that user's program and pull service would be.
each_user() { # each_user FUNCTION
	[ "$(id -u)" -eq 0 ] && [ -z "$prefix" ] || return 0
	while IFS=: read -r user _ uid gid _ home _; do
		own=$home/.local/bin/holdmail unit=$home/.config/systemd/user/holdmail-pull.service
		"$1"
	done <<-END
		$(getent passwd 2>/dev/null)
	END
}

# as_user runs a command with the rights of the user whom each_user has reached.
as_user() { setpriv --reuid "$uid" --regid "$gid" --clear-groups env -i XDG_RUNTIME_DIR="/run/user/$uid" "$@"; }

# has_own_program leaves out the separate installations of users other than the one behind sudo.
has_own_program() {
	[ -f "$own" ] && { [ "$user" = "${SUDO_USER:-root}" ] || [ -L "$own" ] || [ -e "$home/.config/holdmail/holdmail.env.taken-over" ]; }
}

# name_copy names a user's other version, which hides the installed one. It may be a wrapper or a chosen build, so it stays.
name_copy() {
	has_own_program && [ "$(readlink -f "$own")" != "$(readlink -f "$bin/holdmail")" ] || return 0
	say "not upgraded: $own; to use the installed program there, run as $user:  ln -sf $bin/holdmail $own"
	[ ! -e "$unit" ] || say "and then:  systemctl --user try-restart holdmail-pull"
}

# restart_pull restarts the services of holdmail pull that run the binary that was replaced.
restart_pull() {
	[ -z "$prefix" ] || return 0
	! pulls --user || restart_with systemctl --user restart holdmail-pull
	restart_callers_pull
	pulls --system || return 0
	if [ "$(id -u)" -eq 0 ]; then
		restart_with systemctl restart holdmail-pull
	else
		restart_with sudo systemctl restart holdmail-pull
	fi
}

# restart_callers_pull restarts the service of the user behind sudo, which may reach the binary through a link.
restart_callers_pull() {
	[ "$(id -u)" -eq 0 ] && [ "${SUDO_USER:-root}" != root ] || return 0
	callers_manager is-active --quiet holdmail-pull 2>/dev/null || return 0
	program=$(callers_manager show --property ExecStart holdmail-pull | sed -n 's/^ExecStart={ path=\([^;]*\) ; .*/\1/p')
	[ "$(readlink -f "$program")" = "$(readlink -f "$bin/holdmail")" ] || return 0
	say "restarting holdmail pull"
	change callers_manager restart holdmail-pull ||
		die "the new version is installed, but holdmail pull does not run it yet: run systemctl --user restart holdmail-pull"
	[ -e "/var/lib/systemd/linger/$SUDO_USER" ] ||
		say "holdmail pull runs only while you are logged in; to start it at boot:  sudo loginctl enable-linger $SUDO_USER"
}

callers_manager() {
	setpriv --reuid "$SUDO_USER" --regid "$(id -g "$SUDO_USER")" --clear-groups \
		env -i PATH="$PATH" XDG_RUNTIME_DIR="/run/user/$(id -u "$SUDO_USER")" systemctl --user "$@"
}

pulls() { # pulls --user|--system
	systemctl "$1" is-active --quiet holdmail-pull 2>/dev/null &&
		systemctl "$1" show --property ExecStart holdmail-pull | grep -qF "path=$bin/holdmail "
}

restart_with() { # restart_with COMMAND...
	say "restarting holdmail pull"
	change "$@" || die "the new version is installed, but holdmail pull does not run it yet: run $*"
}

# run_in_foreground becomes the relay. Another process runs the selftest once the relay answers.
run_in_foreground() {
	cleanup
	trap - EXIT
	[ $dry = no ] || return 0
	(
		while sleep 1 && kill -0 $$ 2>/dev/null; do
			"$bin/holdmail" health >/dev/null 2>&1 || continue
			"$bin/holdmail" selftest || true # it prints its own error
			say "the relay runs here until you press Ctrl-C; open another terminal for the next commands"
			break
		done &
	)
	exec "$bin/holdmail" serve
}

# --- uninstall

# remove_other_pulls removes the services of holdmail pull that run this binary outside $units: the machine's for a user,
# and those of the users for root.
remove_other_pulls() {
	if [ "$(id -u)" -ne 0 ]; then
		unit=/etc/systemd/system/holdmail-pull.service
		[ -e $unit ] && systemctl show --property ExecStart holdmail-pull 2>/dev/null | grep -qF "path=$(readlink -f "$bin/holdmail") " || return 0
		say "removing the service of holdmail pull: $unit"
		change sudo sh -c "systemctl disable --quiet --now holdmail-pull && rm -f $unit $unit.d/00-scripts.conf && systemctl daemon-reload" ||
			die "a service of the machine runs $bin/holdmail, so nothing was removed: as root, run systemctl disable --now holdmail-pull and rm $unit"
		return
	fi
	each_user remove_users_pull
}

# remove_users_pull keeps the service of a user who gets the program back, and lets it run that copy.
remove_users_pull() {
	grep -qs -D skip "^ExecStart=$bin/holdmail " "$unit" || return 0
	if [ "$(readlink "$own")" = "$bin/holdmail" ] && change as_user sed -i "s,^ExecStart=$bin/,ExecStart=%h/.local/bin/," "$unit"; then
		change as_user systemctl --user daemon-reload 2>/dev/null || true # fails without a login session
		return
	fi
	say "removing the service of holdmail pull: $unit"
	change as_user sh -c \
		"systemctl --user stop holdmail-pull 2>/dev/null; rm -f \"\$@\"" sh "$unit" "$unit.d/00-scripts.conf" "${unit%/*}/default.target.wants/holdmail-pull.service" ||
		say "cannot remove $unit"
}

# resume_backups turns the nightly backups on if they were on when holdmail was uninstalled. The package uses the same mark.
resume_backups() {
	[ -e "$settings/resume-backups" ] || return 0
	change manager enable --quiet --now holdmail-backup.timer || return 0 # systemctl has said why, and doctor reports it
	change rm "$settings/resume-backups"
	[ $dry = yes ] || say "nightly backups are on again"
}

uninstall() {
	remove_other_pulls
	[ ! -e "$units/holdmail-pull.service" ] || say "removing the service of holdmail pull: $units/holdmail-pull.service"
	[ ! -L "$units/timers.target.wants/holdmail-backup.timer" ] || [ ! -d "$settings" ] || change touch "$settings/resume-backups"
	data=$(data_folder)
	for unit in holdmail holdmail-pull; do
		[ ! -e "$units/$unit.service" ] || change manager disable --quiet --now $unit
	done
	[ ! -e "$units/holdmail-backup.timer" ] || change manager disable --quiet --now holdmail-backup.timer
	[ "$(id -u)" -ne 0 ] || [ $purge = no ] || purge_tor
	each_user give_program_back
	change rm -rf "$bin/holdmail" "$units/holdmail.service" "$units/holdmail.unfinished" "$units/holdmail-pull.service" \
		"$units/holdmail-backup.service" "$units/holdmail-backup.timer" \
		"$units/holdmail.service.d/retries.conf" "$units/holdmail.service.d/operator.conf" "$units/holdmail-pull.service.d/00-scripts.conf"
	for unit in holdmail holdmail-pull; do
		[ ! -d "$units/$unit.service.d" ] || change rmdir "$units/$unit.service.d" 2>/dev/null || true # has files of others
	done
	change manager daemon-reload 2>/dev/null || true
	remove_help
	if [ $purge = yes ]; then
		purge
	elif ! is_default "$data"; then
		say "kept: mail in $data, settings in $settings; --purge removes the settings"
	elif [ -e "$data" ] || [ -e "$settings" ]; then
		say "kept: mail in $data, settings in $settings; --purge removes them"
	fi
	# The unit of the script has hidden the Debian package's unit, which now takes over.
	if [ "$(id -u)" -eq 0 ] && [ -e /usr/bin/holdmail ] && [ $service = yes ]; then
		change manager enable --quiet --now holdmail
		resume_backups
	fi
}

# give_program_back replaces the link that a takeover has left in a user's home folder by a copy, which that user's
# holdmail pull and wallet still need. It names what the user keeps.
give_program_back() {
	has_own_program || return 0
	if [ "$(readlink "$own")" = "$bin/holdmail" ]; then
		change as_user cp --remove-destination "$bin/holdmail" "$own" || return 0
	fi
	[ "$uid" != 0 ] || return 0
	what="the program $own"
	! grep -qs -D skip '^ExecStart=.*/\.local/bin/holdmail' "$unit" || what="$what, and the service of holdmail pull, $unit"
	say "kept for $user: $what; to remove that too, run sh install.sh --uninstall as $user, without sudo"
}

remove_help() {
	change rm -f "$share/man/man1/holdmail.1" "$share/$record" "$share/bash-completion/completions/holdmail" \
		"$share/zsh/site-functions/_holdmail" "$share/fish/vendor_completions.d/holdmail.fish"
	# Folders with files of others stay.
	change rmdir "$share/holdmail" "$share/man/man1" "$share/bash-completion/completions" "$share/bash-completion" \
		"$share/zsh/site-functions" "$share/zsh" "$share/fish/vendor_completions.d" "$share/fish" 2>/dev/null || true
}

# purge_tor has the program remove the onion services and their keys. It exits with 0, or with 10 after it has named what
# remains. Any other code is from a program that is missing or too old.
purge_tor() {
	left=$(grep -lsE '^[[:space:]]*# holdmail: (begin|end)|^[^#]*/var/lib/tor(-instances/[^/]*)?/holdmail([/"#[:space:]]|$)' /etc/tor/torrc /etc/tor/instances/*/torrc || true
		find /var/lib/tor/ /var/lib/tor-instances/*/ -mindepth 1 -maxdepth 1 \( -name holdmail -o -name 'holdmail.replaced-*' \) 2>/dev/null || true)
	[ -n "$left" ] || return 0
	set +e # "||" would turn set -e off within purge_tor_with_new
	"$bin/holdmail" --purge-tor --dry-run=$dry 2>/dev/null
	tor_status=$?
	[ $tor_status -eq 0 ] || [ $tor_status -eq 10 ] || { purge_tor_with_new; tor_status=$?; }
	set -e
	[ $tor_status -eq 0 ] || [ $tor_status -eq 10 ] ||
		printf '%s\n' "kept: the onion service and its key, in the places below. To remove them, run this command in a current checkout or unpacked release" "$left"
}

# purge_tor_with_new gets a program as an installation does. It runs in $bin, because /tmp may forbid programs.
purge_tor_with_new() (
	set -e
	find_files
	change install -D -m 0755 "$files/holdmail" "$bin/holdmail.new"
	change "$bin/holdmail.new" --purge-tor --dry-run=no 2>/dev/null
	[ $dry = no ] || [ ! -x "$files/holdmail" ] || "$files/holdmail" --purge-tor --dry-run=yes 2>/dev/null
)

# report_backups names the folders that have backups. systemd creates the default one even if the backups go elsewhere.
report_backups() {
	chosen=$(sed -n 's/.*"folder": *"\([^"]*\)".*/\1/p' "$settings/backup.json" 2>/dev/null) || chosen=
	[ "$chosen" != /var/lib/holdmail-backups ] || chosen=
	for folder in /var/lib/holdmail-backups "$chosen"; do
		[ -z "$(ls "$folder" 2>/dev/null)" ] || say "kept: the backups in $folder"
	done
	[ ! -d /var/lib/holdmail-backups ] || change rmdir /var/lib/holdmail-backups 2>/dev/null || true # has backups
}

# delete removes a file or a folder, and says so if it existed.
delete() { # delete WHAT PATH
	[ -e "$2" ] || [ -L "$2" ] || return 0
	change rm -rf "$2"
	[ $dry = yes ] || say "deleted: $1 in $2"
}

# purge removes the data folder only if it is the default one. Another may have other files.
purge() {
	change rm -rf "$(default_folder)-records"
	if is_default "$data"; then
		delete mail "$data"
	else
		say "kept: $data, because it may contain other files; remove the mail there yourself"
	fi
	if [ "$(id -u)" -eq 0 ]; then
		report_backups
		drop_ins=$units/holdmail.service.d
		is_default "$data" || delete "the former data folder" /var/lib/holdmail
		delete settings "$settings"
		change rm -rf /var/lib/holdmail /var/lib/holdmail.incomplete /var/lib/private/holdmail /var/lib/private/holdmail-records \
			"$drop_ins/private.conf" "$drop_ins/data.conf" "$drop_ins/ports.conf" "$drop_ins/restored.conf" "$drop_ins/restore-is-unfinished.conf" "$drop_ins/takeover.conf" \
			"$drop_ins/tor.conf" "$drop_ins"/*.conf.replaced* "$units/holdmail-backup.service.d/whole.conf" \
			/var/lib/holdmail-backup.result /var/lib/systemd/timers/stamp-holdmail-backup.timer
		change rmdir "$drop_ins" "$units/holdmail-backup.service.d" 2>/dev/null || true # missing, or with files of others
	else
		for name in holdmail.env holdmail.env.taken-over pull.env; do
			delete settings "$settings/$name"
		done
		[ ! -d "$settings" ] || change rmdir "$settings" 2>/dev/null || say "kept: $settings, because it may have keys that cannot be recreated, such as your identity"
	fi
}

# --- arguments

# find_folders decides where everything is.
find_folders() {
	service=no
	umask 022
	if [ -n "$prefix" ]; then
		case $prefix in
		/*) bin=$prefix/bin ;;
		*) bin=$PWD/$prefix/bin ;;
		esac
	elif [ "$(id -u)" -eq 0 ]; then
		bin=/usr/local/bin
		units=/etc/systemd/system
		settings=/etc/holdmail
		log="sudo journalctl -u holdmail"
		[ ! -d /run/systemd/system ] || service=yes
	else
		[ -n "${HOME:-}" ] || die "HOME is not set; use --prefix"
		umask 077
		bin=$HOME/.local/bin
		units=${XDG_CONFIG_HOME:-$HOME/.config}/systemd/user
		settings=${XDG_CONFIG_HOME:-$HOME/.config}/holdmail
		log="journalctl --user-unit holdmail"
		! systemctl --user show-environment >/dev/null 2>&1 || service=yes
	fi
}

check_arguments() {
	if [ $pull = yes ]; then
		[ $run = no ] || die "--pull is for the home computer and --run for the relay: use only one"
		[ -z "$prefix" ] || die "--pull installs into ~/.local and cannot be used with --prefix"
		[ "$(id -u)" -ne 0 ] || die "--pull installs a user service: run it as the user that receives the deliveries, not as root"
	fi
	if [ $remove = yes ]; then
		[ "$run$pull$prefix" = nono ] || die "--uninstall can only be used with --purge and --dry-run"
	else
		[ $purge = no ] || die "--purge can only be used with --uninstall"
	fi
}

# check_package lets the script remove its own installation beside the Debian package, and nothing else.
check_package() {
	[ -z "$prefix" ] && [ -e /usr/bin/holdmail ] || return 0
	[ "$remove$purge" = yesno ] && { [ -e "$bin/holdmail" ] || grep -qsF "$bin/holdmail" "$units/holdmail.service"; } && return
	die "holdmail was installed as a Debian package: use apt to upgrade or remove it"
}

# main is called in the last line, which is valid only as a whole. So the script does nothing if
# a download of it is cut off.
main() {
	run=no pull=no remove=no purge=no dry=no prefix='' work='' stopped=no foreground=no
	retired=no takeover=no undo=no other_relays='' tor_status=0
	while [ $# -gt 0 ]; do
		case $1 in
		--run) run=yes ;;
		--pull) pull=yes ;;
		--uninstall) remove=yes ;;
		--purge) purge=yes ;;
		--dry-run) dry=yes ;;
		--prefix)
			[ $# -ge 2 ] || die "--prefix needs a folder"
			prefix=$2
			shift
			;;
		--help)
			usage
			exit 0
			;;
		*) die "unknown argument $1; see install.sh --help" ;;
		esac
		shift
	done
	check_arguments
	find_folders
	check_package
	share=${bin%/bin}/share
	if [ $remove = yes ]; then
		uninstall
		[ $tor_status -eq 0 ] || die "holdmail is removed, but Tor needs your attention: see above"
		exit 0
	fi

	! is_retired || retired=yes # a relay that was taken over still lacks its settings here
	check_taken_over
	find_files
	[ $pull = no ] || service=no
	install_binary
	[ $takeover = yes ] || install_help
	if [ $pull = yes ]; then
		install_pull
	elif [ $service = yes ]; then
		install_service
	elif [ $run = yes ]; then
		foreground=yes # the relay logs its warnings
	else
		[ $dry = yes ] || report_settings "$bin/holdmail"
		say "no service was installed; start the relay with:  $bin/holdmail serve"
	fi
	case :$PATH: in
	*:"$bin":*) ;;
	*) say "to use the command holdmail in this shell, run:  export PATH=\"\$PATH:$bin\"" ;;
	esac
	[ $takeover = yes ] || each_user name_copy
	change sync # until then a power cut could undo the installation
	restart_pull
	[ $foreground = no ] || run_in_foreground
}

{ main "$@"; }
