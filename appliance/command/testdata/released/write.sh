#!/usr/bin/env bash
# Has the program of a release write its fixtures, and records what it prints about them.
#
#     sudo bash write.sh PROGRAM FOLDER [home] [redis] [database] [whole] [wallet] [used] [results] [moved] [sentinels] [nightly]
#                                       [paused] [failed] [lost] [hidden] [copies] [filters]
#                                       [fallback] [again] [marks] [options] [runs] [behind] [tries] [field] [archive] [form]
#                                       [links] [summary] [path] [parts] [labels] [repeats] [challenges] [uploads] [evicted]
#                                       [folder] [outbox] [rows] [killed]
#
# The parts from wallet on need release 4 or later. Those from paused on need release 5, from lost on release 6,
# from copies on release 7, from fallback on release 8, from tries on release 9, from links on release 10, from
# parts on release 11, from uploads on release 12, and from folder on release 13. The part nightly needs the recovery key of
# whole. The parts form and parts need Node.js 26 or later. The part results needs release 13 or earlier.
# All parts but home need the identity, the pairing and the hooks in FOLDER, which home writes. The script runs as the
# user 1000 in namespaces of its own, without a network. It needs age, curl, ip, jq, openssl, python3, Redis and Tor.
#
# The clock of the machine must not be synchronised. A store then never counts the time between two boots
# (docs/dev/storage.md), so its records do not expire while they lie in the repository. The machine must have run for
# ten minutes, because a relay posts some problems only then.
set -euo pipefail

if [ $$ -ne 1 ]; then
	exec unshare --mount --uts --net --pid --kill-child --mount-proc bash "$0" "$(realpath "$1")" "$(realpath "$2")" "${@:3}"
elif [ "$(id -u)" -eq 0 ]; then
	disk=$(mktemp) # mail in memory would be a problem of the relay
	truncate -s 200M "$disk"
	mkfs.ext4 -q "$disk"
	mount -o loop "$disk" /srv
	rm "$disk"
	rmdir /srv/lost+found
	mkdir -p /srv/bin /srv/out /srv/home/ann
	cp "$1" /srv/bin/holdmail
	cp "$0" /srv/bin/write.sh
	cp -r "$2/." /srv/out
	echo 00000000-0000-4000-8000-000000000001 >/srv/boot_id
	echo 00000000000040008000000000000002 >/srv/machine-id
	chown -R 1000:1000 /srv
	exec 3<"$2" # FOLDER may be below /home
	mount --bind /srv/home /home
	mount --bind /srv/boot_id /proc/sys/kernel/random/boot_id
	mount --bind /srv/machine-id /etc/machine-id
	hostname ann-pi
	ip link set lo up
	# A notification URL needs a public address and port 443. Here both are local, and no packet can leave.
	echo '11.0.0.1 push.example' >/srv/hosts
	mount --bind /srv/hosts /etc/hosts
	ip route add local 11.0.0.1 dev lo src 127.0.0.1
	echo 443 >/proc/sys/net/ipv4/ip_unprivileged_port_start
	env -i -C /home/ann HOME=/home/ann PATH=/srv/bin:/usr/bin:/usr/sbin unshare --pid --fork \
		setpriv --reuid 1000 --regid 1000 --clear-groups bash /srv/bin/write.sh "${@:3}" 3<&-
	exec cp -r --no-preserve=mode /srv/out/. /proc/self/fd/3/
fi

out=/srv/out config=~/.config/holdmail url=http://127.0.0.1:4236 public=https://relay.example
onion=http://lbtgmztgmztgmztgmztgmztgmztgmztgmztgmztgmztgmztgmztmn5ad.onion
friend=$onion/didcomm
# friend_did has only a service with that endpoint.
friend_did=did:peer:2.S$(printf '{"t":"dm","s":{"uri":"%s"}}' $friend | basenc --base64url -w0 | tr -d =)
payload_did=did:openpayload:NYQUUvnBTReX2kV2Fccqo9
state=~/.local/state/holdmail

await() {
	for _ in {1..900}; do
		if "$@" >/dev/null 2>&1; then return; fi
		sleep 0.1
	done
	echo "timed out: $*" >&2
	return 1
}
prints() { "${@:2}" | grep "$1"; }
call() { curl -sS --fail-with-body -H 'Content-Type: application/json' "$@"; }
start() {
	holdmail serve "$@" 2>>serve.log &
	relay=$!
	await call $url/health
}
stop() { kill "$1" && wait "$1"; }
pack() { tar --format=pax --numeric-owner --sort=name -c "${@:2}" | gzip -9n >"$out/$1"; }

# new_home removes what earlier parts have left, and installs the identity and the pairing.
new_home() {
	find ~ /srv/holdmail -mindepth 1 -delete 2>/dev/null || true
	mkdir -p "$config" /srv/holdmail
	install -m 600 $out/{identity.json,relay.json} "$config"
}

# record FILE NAME COMMAND... adds the JSON values that a command prints to a file, as a list.
record() {
	"${@:3}" >values
	[ -e "$out/$1" ] || echo {} >"$out/$1"
	jq --arg name "$2" --slurpfile values values '.[$name] = $values' "$out/$1" >recorded
	mv recorded "$out/$1"
}

write_home() {
	local setup
	setup=$(holdmail pair)
	CONCH_RELAY_SETUP=$setup ARCHON_DIDCOMM_DB=memory HOLDMAIL_PUBLIC_URL=$public start
	write_mail
	write_journal
	stop "$relay"
	record home.json read holdmail read --all --offline --json
	record home.json log holdmail hook log --json
	printf '%s\n' "$(holdmail identity show)" "$setup" "$(jq -r '.log[0].deliveryId' $out/home.json)" >$out/printed.txt
	cp "$config"/{identity.json,relay.json,hooks} $out
	gzip -9n <~/.local/state/holdmail/pull-ledger.db >$out/pull-ledger.db.gz
	mv config.tar.gz $out
}

write_mail() {
	local ann bob cid=did:cid:bagaaieraxdxq4fm2kjh6yqjxjor3t2idczkmxd4v7in4u353fa6m6sms2pnq
	ann=$(holdmail identity new --relay $public)
	bob=$(holdmail identity new --relay $public --file bob.json)
	holdmail contact add bob "$bob"
	holdmail contact add 'Aunt May' "$(holdmail identity new --relay $friend --file may.json)" --private

	# The keys of a did:cid are looked up, and then kept in the mail folder.
	start_node $cid

	echo 'Soup of the day' >menu.txt
	holdmail send --identity bob.json "$ann" 'Lunch at noon?' --attach menu.txt
	holdmail send --anonymous "$ann" 'Guess who'
	holdmail send --identity carol.json --gatekeeper http://127.0.0.1:4224 "$ann" 'Grüße from Carol'
	deposit junk "$ann"
	holdmail send --identity bob.json "$ann" 'Delete this'
	holdmail read --relay $url --gatekeeper http://127.0.0.1:4224
	stop "$node" || true
	rm "$config"/identity.mail/seen/000005-*
	holdmail send --identity bob.json "$ann" 'Not shown yet'
	holdmail read --relay $url >/dev/full || true
	holdmail send 'Aunt May' 'Not sent yet' --socks 127.0.0.1:9050 --retry 0 || [ $? -eq 75 ]
	echo whsec_old | holdmail hook new shop --verify stripe --deadline 2s
	echo whsec_new | holdmail hook secret shop --keep-old
	tar -C "$config" --format=pax --numeric-owner -czf config.tar.gz contacts hooks-secrets identity.mail
}

# start_node DID makes carol.json, which has the keys of bob.json, and serves its document.
start_node() {
	jq --arg did "$1" '.did = $did | .kid = $did + "#key-1"' bob.json >carol.json
	chmod 600 carol.json
	mkdir -p gatekeeper/api/v1/did
	jq '{didDocument: {id: .did, keyAgreement: [.kid], verificationMethod: [
		{id: .kid, controller: .did, type: "JsonWebKey2020", publicKeyJwk: (.agreementKeyJwk | del(.d))}]}}' \
		carol.json >"gatekeeper/api/v1/did/$1"
	python3 -m http.server -b 127.0.0.1 -d gatekeeper 4224 2>/dev/null &
	node=$!
	await call http://127.0.0.1:4224
}

# write_journal leaves a delivery in each state.
write_journal() {
	local pull now
	printf '#!/bin/sh\necho wrong key\nexit 65\n' >refuse
	chmod +x refuse
	holdmail hook new door --to exec:/home/ann/refuse
	holdmail hook new flows --paths /webhook/ --to http://127.0.0.1:5678 --to http://127.0.0.1:5679/copy
	holdmail pull --relay $url --exec /bin/cat 2>pull.log &
	pull=$!
	now=$(date +%s)
	now="t=$now,v1=$(printf %s "$now.paid" | openssl dgst -sha256 -hmac whsec_old -r | cut -d ' ' -f 1)"
	await call "$(hook shop)" -H "Stripe-Signature: $now" -d paid
	call "$(hook shop)" -H "Stripe-Signature: $now" -d paid
	call "$(hook shop)" -d forged || true
	call "$(hook door)" -X PUT -d open || true
	call "$(hook flows)/webhook/orders?a=b" -d later
	await prints orders holdmail hook log --json
	stop $pull
}

hook() { awk -v name="$1" -v url=$url 'name == "" || $1 == name { print url "/hooks/" $2; exit }' "$config/hooks"; }

# deposit TEXT DIDS [URL [FLAG...]] deposits an envelope that nobody can open. Spaces separate the DIDs.
deposit() {
	jq -cjn --arg text "$1" --arg dids "$2" '{protected: "e30", iv: "aXY", ciphertext: $text, tag: "dGFn",
		recipients: [$dids | split(" ")[] | {header: {kid: (. + "#key-1")}, encrypted_key: "a2V5"}]}' >envelope
	holdmail deposit --file envelope "${3:-$url}" "${@:4}"
}

# fill_relay NAME SETTING... starts a relay, gives it records of each kind, and records them in NAME.json.
fill_relay() {
	local ann bob
	new_home
	install -m 600 $out/hooks "$config"
	[ ! -e $out/config.tar.gz ] || tar -C "$config" -xf $out/config.tar.gz hooks-secrets
	ann=$(holdmail identity show) bob=$(holdmail identity new --file bob.json)
	printf '%s\n' "$ann" "$bob https://ntfy.example/bob" $payload_did >/srv/holdmail/owners
	printf '%s\n' HOLDMAIL_DATA=/srv/holdmail HOLDMAIL_MAILBOXES=/srv/holdmail/owners HOLDMAIL_PUBLIC_URL=$public \
		HOLDMAIL_OPENPAYLOAD=on ARCHON_DIDCOMM_TOR_PROXY=127.0.0.1:9050 "CONCH_RELAY_SETUP=$(holdmail pair --show)" \
		"${@:2}" >relay.env
	set -a
	# shellcheck source=/dev/null
	. ./relay.env
	set +a

	start --route-timeout 1
	holdmail remove $url "$(deposit removed "$ann")"
	holdmail policy forward-to "$friend_did" --persona old --relay $url
	deposit deadletter "$ann" $url/didcomm/as/old
	await prints deadletter holdmail fetch $url --keep
	stop "$relay"

	start_push
	SSL_CERT_FILE=~/push.pem start
	deposit plain "$ann"
	deposit group "$ann $bob"
	deposit labelled "$ann" $url --tag Legal --ttl 24h
	holdmail policy refuse --tag ads --relay $url
	holdmail policy archive --relay $url
	holdmail policy copy-to "$friend_did" --relay $url
	deposit copied "$ann" $url --tag Legal

	holdmail pull --relay $url --exec /bin/cat --once
	call "$(hook '')?a=b" -d 'while away'
	fill_openpayload

	record "$1.json" mail holdmail fetch $url --keep
	record "$1.json" archive holdmail fetch $url --keep --archive
	record "$1.json" policy holdmail policy show --relay $url --json
	record "$1.json" persona holdmail policy show --relay $url --json --persona old
	record "$1.json" resolve call $url/resolve/$payload_did
	record "$1.json" personas call $url/personas/compliance
	if call -X OPTIONS $url/api/v1/notify; then
		holdmail identity new --relay $public --file dan.json >>/srv/holdmail/owners
		await set_notify_url ''
		await grep -E '^[0-9]{8}' pushed
		record "$1.json" notify set_notify_url "$(grep -oE '^[0-9]{8}' pushed)"
	fi
	kill "$push"
}

# start_push plays a push service, which writes what it gets to the file pushed.
start_push() {
	openssl req -x509 -newkey ed25519 -noenc -subj /CN=push.example -addext subjectAltName=DNS:push.example \
		-keyout push.key -out push.pem 2>/dev/null
	python3 -c 'import http.server, ssl
class Handler(http.server.BaseHTTPRequestHandler):
	def do_POST(self):
		with open("pushed", "ab") as f: f.write(self.rfile.read(int(self.headers["Content-Length"])) + b"\n")
		self.send_response(204); self.end_headers()
server, tls = http.server.HTTPServer(("", 443), Handler), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
tls.load_cert_chain("push.pem", "push.key")
server.socket = tls.wrap_socket(server.socket, server_side=True)
server.serve_forever()' 2>push.log &
	push=$!
	await call --cacert push.pem https://push.example -d ready
}

# set_notify_url CODE sets Dan's notification URL as a wallet does, and prints the answer with his DID and the URL.
set_notify_url() {
	local did proof
	did=$(holdmail identity show --file dan.json)
	proof=$(call "$url/api/v1/challenge?did=$did")
	jq -j '"holdmail pickup\n\(.audience)\n\(.challenge)"' <<<"$proof" >signed
	{
		basenc --base16 -d <<<302E020100300506032B657004220420 # PKCS 8 for Ed25519
		jq -r '.privateKeyJwk.d + "="' dan.json | basenc --base64url -d
	} >dan.der
	jq --arg did "$did" --arg code "$1" --arg s "$(openssl pkeyutl -sign -rawin -inkey dan.der -in signed | basenc --base16 -w0)" \
		'. + {did: $did, signature: $s, url: "https://push.example/dan", code: $code}' <<<"$proof" >request
	call $url/api/v1/notify -d @request | jq --slurpfile request request '. + ($request[0] | {did, url})'
}

sign() {
	cut -c 3- | tr -d '\n' | tr a-f A-F | basenc --base16 -d >signed
	openssl pkeyutl -sign -rawin -inkey $out/openpayload.pem -in signed | base64 -w0
}

fill_openpayload() {
	local key answer request chunk
	[ -e $out/openpayload.pem ] || openssl genpkey -algorithm Ed25519 -out $out/openpayload.pem
	key=z$(openssl pkey -in $out/openpayload.pem -pubout -outform DER | python3 -c 'import sys
key = sys.stdin.buffer.read()[-32:]
n, digits = int.from_bytes(key, "big"), "123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz"
print("1" * (32 - len(key.lstrip(b"\0"))) + "".join(digits[n // 58**i % 58] for i in range(44, -1, -1)).lstrip("1"))')
	answer=$(jq -n --arg did $payload_did --arg key "$key" --arg url $public '($did + "#root") as $root |
		{did: $did, root_pubkey: $key, alias: "team.one", did_document: {id: $did, authentication: [$root],
		verificationMethod: [{id: $root, type: "Ed25519VerificationKey2020", controller: $did, publicKeyMultibase: $key}],
		service: [{id: ($did + "#relay"), type: "OpenPayloadRelayService", serviceEndpoint: [$url]},
		{id: ($did + "#cache"), type: "OpenPayloadCacheService", serviceEndpoint: [$url], authorization: [$root]}]}}' |
		call $url/register-did/prepare -d @-)
	jq --arg s "$(jq -r .payload_to_sign <<<"$answer" | sign)" '.request + {signature: $s}' <<<"$answer" |
		call $url/register-did -d @-

	request=$(jq -n --arg did $payload_did '{operator_did: $did, persona: "compliance", signer_key_id: ($did + "#root"),
		action: "register_named_persona", valid_until: (now + 300 | todate), controller_keys: [$did + "#root"],
		controller_threshold: 1}')
	answer=$(call $url/personas/compliance/named/prepare -d "$request")
	jq --arg s "$(jq -r .canonical_payload <<<"$answer" | sign)" --argjson a "$answer" \
		'. + $a + {nonce: ($a.nonce | tostring), signature: $s}' <<<"$request" |
		call -X PUT $url/personas/compliance/named -d @-

	call $url/relay -d '{"message_id":"00000000-0000-4000-8000-00000000000a","to":"'$payload_did'","payload":{"text":"hello"}}'
	chunk='"message_group_id":"00000000-0000-4000-8000-00000000000c","sequence_number":0,"total_chunks":2'
	call $url/relay -d '{"message_id":"00000000-0000-4000-8000-00000000000b","to":"'$payload_did'",'"$chunk"',"payload":{"text":"half"}}' |
		grep staged
}

write_redis() {
	start_redis
	fill_relay redis ARCHON_DIDCOMM_DB=redis ARCHON_REDIS_URL=redis://127.0.0.1:6379
	stop "$relay"
	dump_redis redis.txt
}

start_redis() {
	redis-server --bind 127.0.0.1 --save '' >/dev/null &
	await redis-cli ping
}

# dump_redis FILE saves the keys as the commands that make them, which each version of Redis and Valkey reads, and ends the server.
dump_redis() {
	redis-cli --raw eval '
		local lines, keys = {}, redis.call("KEYS", "*")
		local function add(command, ...)
			for _, word in ipairs({...}) do
				command = command .. " \"" .. word:gsub("[\\\"]", "\\%0"):gsub("[^ -~]", function(c)
					return string.format("\\x%02x", c:byte())
				end) .. "\""
			end
			lines[#lines + 1] = command
		end
		table.sort(keys)
		for _, key in ipairs(keys) do
			local kind, ttl = redis.call("TYPE", key).ok, redis.call("PTTL", key)
			if kind == "string" then
				add("SET", key, redis.call("GET", key))
			elseif kind == "set" then
				add("SADD", key, unpack(redis.call("SMEMBERS", key)))
			elseif kind == "list" then
				add("RPUSH", key, unpack(redis.call("LRANGE", key, 0, -1)))
			elseif kind == "hash" then
				local all = redis.call("HGETALL", key)
				for i = 1, #all, 2 do add("HSET", key, all[i], all[i + 1]) end
			else
				local all = redis.call("ZRANGE", key, 0, -1, "WITHSCORES")
				for i = 1, #all, 2 do add("ZADD", key, all[i + 1], all[i]) end
			end
			if ttl >= 0 then add("PEXPIRE", key, string.format("%.0f", ttl)) end
		end
		return lines' 0 >"$out/$1"
	grep -q '^HSET' "$out/$1" # redis-cli exits with 0 after an error
	redis-cli shutdown
}

write_database() {
	fill_relay database
	holdmail backup - | gzip -9n >$out/database.db.gz
	stop "$relay"
}

# An encrypted database takes 3 MiB, and cannot be compressed. So the backup with mail is kept decrypted, and the one
# that stays encrypted is of the same relay with Redis.
write_whole() {
	local backup
	fill_relay whole
	mkdir -p /srv/holdmail/acme/ca
	echo 'stands for a key' >/srv/holdmail/acme/ca/account.key
	: >torrc
	tor --hush -f torrc --DisableNetwork 1 --SocksPort 0 --DataDirectory ~/tor \
		--HiddenServiceDir ~/onion --HiddenServicePort 80 &
	await test -s onion/hostname
	age-keygen -o $out/recovery-key.txt
	backup=(holdmail backup --whole --env-file relay.env --service-dir onion --recipient "$(age-keygen -y $out/recovery-key.txt)")
	"${backup[@]}" - | age --decrypt --identity $out/recovery-key.txt | gzip -9n >$out/whole.tar.gz
	stop "$relay"
	sed -i '1i ARCHON_DIDCOMM_DB=redis' relay.env
	"${backup[@]}" $out/without-mail.tar.age
}

# start_proxy plays Tor's proxy. Behind it, posts to /alerts go to the file alerts, and all other calls to the relay.
# Each argument is the fate of one request: pass, hang, or a status. Later requests pass.
start_proxy() {
	python3 -c 'import http.client, http.server, sys
fates = iter(sys.argv[1:])
class Handler(http.server.BaseHTTPRequestHandler):
	def handle(self):
		read = self.rfile.read
		read(read(2)[1]); self.wfile.write(b"\5\0")
		read(read(5)[4] + 2); self.wfile.write(b"\5\0\0\1\0\0\0\0\0\0")
		super().handle()
	def do_POST(self):
		body, status, answer = self.rfile.read(int(self.headers["Content-Length"] or 0)), 200, b""
		fate, kind, own = next(fates, "pass") if self.path != "/alerts" else "alert", "application/json", []
		if fate == "alert":
			with open("alerts", "ab") as f: f.write(body + b"\n")
		elif fate == "hang":
			open("hanging", "w").close(); self.rfile.read()
		elif fate != "pass":
			status = int(fate)
		else:
			relay = http.client.HTTPConnection("127.0.0.1", 4236)
			relay.request(self.command, self.path, body, self.headers)
			response = relay.getresponse()
			status, kind, answer = response.status, response.getheader("Content-Type", kind), response.read()
			own = [header for header in response.getheaders() if header[0].startswith("Holdmail-")]
		self.send_response(status); self.send_header("Content-Type", kind)
		for header in own: self.send_header(*header)
		self.send_header("Content-Length", len(answer)); self.end_headers(); self.wfile.write(answer)
	do_GET = do_PUT = do_POST
http.server.ThreadingHTTPServer(("127.0.0.1", 9050), Handler).serve_forever()' "$@" 2>proxy.log &
	proxy=$!
	await curl -sf --socks5-hostname 127.0.0.1:9050 $onion/alerts
	rm alerts
}

lines() { jq -R . "$@"; }

# write_wallet leaves a letter in each state.
write_wallet() {
	local may eve sender send=(holdmail send --socks 127.0.0.1:9050 --retry 0)
	new_home
	may=$(holdmail identity new --relay $friend --file may.json)
	holdmail contact add May "$may"
	holdmail contact add Joe "$(holdmail identity new --relay $friend --file joe.json)"
	eve=$(holdmail identity new --relay $friend --file eve.json)
	printf '%s\n' "$may" "$eve" >owners
	"${send[@]}" May 'Sent later' || [ $? -eq 75 ]
	"${send[@]}" Joe 'Refused later' || [ $? -eq 75 ]
	start_proxy
	ARCHON_DIDCOMM_DB=memory HOLDMAIL_MAILBOXES=~/owners start
	"${send[@]}" "$eve" 'Sent at once' # a letter to May would supersede her first one
	stop "$relay"
	kill -STOP "$proxy"
	"${send[@]}" Joe 'Interrupted' &
	sender=$!
	await grep -r '"state":"started"' "$config/identity.mail/outbox"
	stop $sender || true
	kill -9 "$proxy"
	wait "$proxy" || true
	"${send[@]}" May 'Waits' || [ $? -eq 75 ]
	"${send[@]}" May 'Waits without a name' --anonymous || [ $? -eq 75 ]
	"${send[@]}" did:cid:bagaaieraxdxq4fm2kjh6yqjxjor3t2idczkmxd4v7in4u353fa6m6sms2pnq 'A draft' --gatekeeper $onion || [ $? -eq 75 ]
	record wallet.json outbox lines <(holdmail outbox)
	record wallet.json phrase lines <(holdmail identity show --phrase)
	cp may.json "$config"
	pack wallet.tar.gz .config/holdmail/{contacts,identity.mail,may.json}
}

# write_used saves a home folder with a relay, a wallet and pull, which have had losses and problems. Of the problems of
# the relay and of pull, the earlier ones are dismissed and the later ones are posted. The relay takes 45 seconds to post.
write_used() {
	local ann pull=(--relay "$onion" --socks 127.0.0.1:9050 --exec /bin/false --any-computer)
	new_home
	ann=$(holdmail identity show)
	echo "$ann" >owners
	CONCH_RELAY_SETUP=$(holdmail pair --show)
	export CONCH_RELAY_SETUP HOLDMAIL_DATA=~/data HOLDMAIL_MAILBOXES=~/owners HOLDMAIL_HOOK_MAX_BODY=10
	holdmail hook new shop
	holdmail hook new door
	start_proxy
	start --owner-ttl 1s --hook-ttl 1s --max-recipient-messages 1
	holdmail pull "${pull[@]}" --once
	deposit expires "$ann"
	if deposit refused "$ann"; then return 1; fi
	sleep 2
	stop "$relay"

	start
	await prints ': 1 expired unfetched' holdmail status
	holdmail read --relay $onion --socks 127.0.0.1:9050 2>warnings
	grep '1 message expired' warnings
	grep '1 deposit was refused' warnings
	mkdir backups
	: >torrc
	tor --hush -f torrc --DisableNetwork 1 --SocksPort 0 --DataDirectory ~/tor --HiddenServiceDir ~/onion --HiddenServicePort 80 &
	await test -s onion/hostname
	kill $!
	holdmail backup --keep 2 backups
	age-keygen -o key.txt
	holdmail backup --whole --keep 2 --service-dir onion --recipient "$(age-keygen -y key.txt)" backups
	age --decrypt --identity key.txt backups/*.age | tar -x manifest.json
	record used.json manifest cat manifest.json
	if holdmail backup /srv/missing/mail.db; then return 1; fi
	call "$(hook shop)" -d 'more than ten bytes' || true
	holdmail doctor relay --dismiss || true
	holdmail doctor home "${pull[@]}" --dismiss || true

	if holdmail backup --whole /srv/missing/relay.tar; then return 1; fi
	call "$(hook door)" -d 'more than ten bytes' || true
	holdmail pull "${pull[@]}" --once --alert-url $onion/alerts
	record used.json pullAlerts lines <(grep ^Problem alerts)
	rm alerts
	stop "$relay"
	HOLDMAIL_ALERT_URL=$onion/alerts ARCHON_DIDCOMM_TOR_PROXY=127.0.0.1:9050 start
	await grep told data/alerts.json
	record used.json alerts lines <(grep ^Problem alerts)
	record used.json status holdmail status --json
	stop "$relay"
	stop "$proxy" || true
	pack used.tar.gz .config/holdmail/{hooks,identity.mail} .local data owners
}

# write_results kills pull while the result of a delivery is only in the file beside the journal.
write_results() {
	local pull body
	new_home
	holdmail hook new shop
	printf '#!/bin/sh\ngrep -q first || { touch hangs; exec sleep 600; }\n' >program
	chmod +x program
	CONCH_RELAY_SETUP=$(holdmail pair --show) ARCHON_DIDCOMM_DB=memory start
	holdmail pull --relay $url --exec ~/program --once
	for body in first second third; do call "$(hook shop)" -d $body; done
	holdmail pull --relay $url --exec ~/program &
	pull=$!
	await test -e hangs -a -s "$state/pull-ledger.db-results"
	kill -9 $pull
	wait $pull || true
	stop "$relay"
	pack results.tar.gz .config/holdmail/hooks .local/state/holdmail/pull-ledger.db{,-results}
	record results.json log holdmail hook log --json
}

# write_moved saves the records of a relay that has left a message behind in an earlier data folder.
write_moved() {
	new_home
	HOLDMAIL_DATA=~/old start
	deposit left "$(holdmail identity show)"
	stop "$relay"
	export HOLDMAIL_DATA=~/data
	: >relay.env
	start --env-file relay.env # only a relay with a settings file writes store.txt
	await prints leftBehind holdmail status --json
	stop "$relay"
	pack moved.tar.gz .local old data
}

# write_sentinels gives the relay one of two Sentinels.
write_sentinels() {
	local port
	new_home
	redis-server --bind 127.0.0.1 --port 6380 --save '' >/dev/null &
	for port in 26379 26380; do
		printf 'port %s\nbind 127.0.0.1\nsentinel monitor mymaster 127.0.0.1 6380 2\n' $port >$port.conf
		redis-server $port.conf --sentinel >/dev/null &
	done
	await prints 26380 redis-cli -p 26379 sentinel sentinels mymaster
	HOLDMAIL_DATA=~/data ARCHON_DIDCOMM_DB=redis ARCHON_REDIS_URL=redis-sentinel://127.0.0.1:26379#mymaster start
	await grep 26380 data/sentinels.json
	stop "$relay"
	cp data/sentinels.json $out
}

# write_nightly sets up backups as the root of a user namespace, where a script stands for systemd.
write_nightly() {
	new_home
	mkdir bin
	cat >bin/systemctl <<-'END'
		#!/bin/sh
		case "$*" in *restart*holdmail-backup*) exec holdmail backup --nightly ;; esac
	END
	chmod +x bin/systemctl
	cat >nightly.sh <<-'END'
		for folder in /etc /mnt /run /var/lib; do mount -t tmpfs none $folder; done
		mkdir -p /etc/holdmail /etc/systemd/system /run/systemd/system /var/lib/holdmail /mnt/usb
		mount -t tmpfs none /mnt/usb
		echo HOLDMAIL_DATA=/var/lib/holdmail >/etc/holdmail/holdmail.env
		touch /etc/systemd/system/holdmail.service /etc/systemd/system/holdmail-backup.service /etc/systemd/system/holdmail-backup.timer
		timeout 2 holdmail serve --data /var/lib/holdmail || true
		holdmail setup --backups /mnt/usb/backups --keep 3 --recipient "$1"
		cp /etc/holdmail/backup.json /srv/out/nightly.json
	END
	PATH=~/bin:$PATH unshare --map-root-user --mount sh -e nightly.sh "$(age-keygen -y $out/recovery-key.txt)"
}

# write_paused leaves a large letter that a full mailbox has refused.
write_paused() {
	new_home
	holdmail contact add May "$(holdmail identity new --relay $friend --file may.json)"
	start_proxy
	ARCHON_DIDCOMM_DB=memory start --max-recipient-messages 1
	holdmail send --socks 127.0.0.1:9050 May 'Fills the mailbox'
	head -c 40000 /dev/zero >photo
	holdmail send --socks 127.0.0.1:9050 --retry 0 May 'Pauses' --attach photo || [ $? -eq 75 ]
	grep -rq nextTry "$config/identity.mail/outbox"
	stop "$relay"
	stop "$proxy" || true
	pack paused.tar.gz .config/holdmail/{contacts,identity.mail}
}

# write_failed has a relay post that it cannot make its data folder.
write_failed() {
	new_home
	start_proxy
	if HOLDMAIL_DATA=/proc/holdmail HOLDMAIL_ALERT_URL=$onion/alerts ARCHON_DIDCOMM_TOR_PROXY=127.0.0.1:9050 holdmail serve; then return 1; fi
	stop "$proxy" || true
	cp "$state/failed-start.json" $out
}

# write_lost saves the records of a relay whose file was deleted with a message in it.
write_lost() {
	new_home
	export HOLDMAIL_DATA=~/data
	start
	deposit lost "$(holdmail identity show)"
	stop "$relay"
	rm data/holdmail.db
	start
	await prints '"lost"' holdmail status --json
	stop "$relay"
	pack lost.tar.gz .local data
}

# write_hidden leaves a letter for a public relay, from an identity that has only an onion address.
write_hidden() {
	new_home
	holdmail identity new --relay $friend --file may.json
	mv may.json "$config/identity.json"
	holdmail contact add Joe "$(holdmail identity new --relay $public --file joe.json)"
	holdmail send --retry 0 Joe 'Only through Tor' || [ $? -eq 75 ]
	grep -rq onlyOnion "$config/identity.mail/outbox"
	pack hidden.tar.gz .config/holdmail/{contacts,identity.json,identity.mail}
}

# write_copies leaves a conversation with a contact who has moved, the user's announcement of a move, and an unopened message.
write_copies() {
	local ann cid=did:cid:bagaaieraxdxq4fm2kjh6yqjxjor3t2idczkmxd4v7in4u353fa6m6sms2pnq
	new_home
	ARCHON_DIDCOMM_DB=memory HOLDMAIL_PUBLIC_URL=$public start
	holdmail contact add bob "$(holdmail identity new --relay $public --file bob.json)"
	holdmail contact add May "$(holdmail identity new --relay $public --file may.json)"
	ann=$(holdmail identity new --relay $public --replace)
	holdmail identity announce May
	holdmail send --identity bob.json "$ann" 'Lunch at noon?'
	holdmail read
	echo 'Soup of the day' >menu.txt
	holdmail reply 1 'Better at one' --attach menu.txt
	holdmail contact add --replace bob "$(holdmail identity new --relay $public --file moved.json)"
	holdmail send --identity bob.json "$ann" 'From the former address'
	holdmail send bob 'To the new address'
	start_node $cid
	holdmail send --identity carol.json --gatekeeper http://127.0.0.1:4224 "$ann" 'Opens later'
	stop "$node" || true
	holdmail read --gatekeeper http://127.0.0.1:4224
	stop "$relay"
	record copies.json bob holdmail read bob --offline --json
	record copies.json carol cat gatekeeper/api/v1/did/$cid
	pack copies.tar.gz .config/holdmail/{contacts*,identity*} may.json
}

# write_filters leaves hooks with each option, and deliveries that are skipped, superseded, failing and dropped.
write_filters() {
	local body pull=(holdmail pull --relay "$url" --once)
	new_home
	printf '#!/bin/sh\necho no space >&2\nexit 1\n' >fail
	chmod +x fail
	holdmail hook new site --to ./fail --if 'ref=main,a b' --order latest --timeout 10m
	echo secret | holdmail hook new issues --to ./fail --verify gitlab --on 'issue,note*' --order strict
	CONCH_RELAY_SETUP=$(holdmail pair --show) ARCHON_DIDCOMM_DB=memory start
	"${pull[@]}"
	for body in '{"ref":"other"}' '{"ref":"main"}' '{"ref":"a b"}'; do call "$(hook site)" -d "$body"; done
	call "$(hook issues)" -H 'X-Gitlab-Token: secret' -d '{"object_kind":"issue"}'
	"${pull[@]}" || true
	stop "$relay"
	holdmail hook drop 4
	record filters.json log holdmail hook log --json
	pack filters.tar.gz .config/holdmail/hooks{,-secrets} .local/state/holdmail/pull-ledger.db
}

# write_fallback leaves an identity with two relays.
write_fallback() {
	new_home
	rm "$config/identity.json"
	holdmail identity new --relay http://zgr7q2voizpq4vsrhbsfcdzzs5lb7iwj5bpkehocferqt46nmarjosid.onion --fallback $friend
	record fallback.json did lines <(holdmail identity show)
	record fallback.json phrase lines <(holdmail identity show --phrase)
	record fallback.json relays lines <(holdmail identity relays)
	pack fallback.tar.gz .config/holdmail/identity*
}

# write_again leaves a delivered letter that a newer one has followed, and an interrupted letter of --again.
write_again() {
	local sender send=(holdmail send --socks 127.0.0.1:9050 --retry 0 May)
	new_home
	holdmail contact add May "$(holdmail identity new --relay $friend --file may.json)"
	"${send[@]}" Alarm || [ $? -eq 75 ]
	start_proxy
	ARCHON_DIDCOMM_DB=memory start
	"${send[@]}" Clear
	grep -rq '"superseded":true' "$config/identity.mail/outbox"
	stop "$relay"
	kill -STOP "$proxy"
	"${send[@]}" Interrupted --again &
	sender=$!
	await grep '"state":"started"' -r --exclude '*.*' "$config/identity.mail/outbox"
	kill -9 $sender "$proxy"
	wait $sender "$proxy" || true
	pack again.tar.gz .config/holdmail/{contacts,identity.mail}
}

# write_marks leaves an open announcement of bob and a declined one of may. Of the later messages, 3 was too large to open, 4 is
# numbered but not printed, and 5 is deleted.
write_marks() {
	local ann name
	new_home
	ann=$(holdmail identity show)
	ARCHON_DIDCOMM_DB=memory HOLDMAIL_PUBLIC_URL=$public start
	for name in bob may; do
		XDG_CONFIG_HOME=~/$name holdmail identity new --relay $public >$name.did
		holdmail contact add $name "$(<$name.did)"
		XDG_CONFIG_HOME=~/$name holdmail contact add ann "$ann"
		record marks.json $name lines <(XDG_CONFIG_HOME=~/$name holdmail identity new --relay $public --replace)
		XDG_CONFIG_HOME=~/$name holdmail identity announce ann
	done
	holdmail read
	holdmail contact add may "$(<may.did)"
	record marks.json first holdmail read 1 --offline --json
	echo 'Soup of the day' >menu.txt
	holdmail send --anonymous "$ann" 'Opens later' --attach menu.txt
	holdmail fetch --out "$config/identity.mail/new"
	holdmail read --offline --max-answer 100
	holdmail send --anonymous "$ann" 'Not printed'
	holdmail send --anonymous "$ann" 'Delete this'
	holdmail read --after 3 >/dev/full || true
	holdmail delete 5
	stop "$relay"
	pack marks.tar.gz .config/holdmail/{contacts*,identity.mail}
}

# write_options leaves hooks with a folder, variables, patterns, a maximum age and tokens.
write_options() {
	new_home
	mkdir app
	cat >app/deploy <<-'END'
		#!/bin/sh
		echo "$TAG, $ROOM" >>deployed
	END
	chmod +x app/deploy
	echo first-token | holdmail hook new app --to app/deploy --dir app --verify token:X-Deploy-Token --max-age 1h \
		--env 'TAG=tag {ref}' --env 'ROOM={?room}' --match 'ref=v*' --unless 'message=*[skip ci]*'
	echo second-token | holdmail hook new door --to /bin/cat --verify token
	pack options.tar.gz .config/holdmail/hooks{,-secrets} app
}

# write_runs leaves three state folders, each named after its hook:
#
#     shop     an event has failed under a restricted service, and its sender's resend is withheld
#     restart  the script has killed pull twice
#     garage   two events with a maximum age have failed, and their replay was killed before it reached the second
write_runs() {
	local name time body='{"id":"evt_1","object":"event"}' pull=(holdmail pull --relay "$url" --once)
	new_home
	printf '#!/bin/sh\necho step one\nexit 1\n' >fail
	printf '#!/bin/sh\nsleep 1\nkill -9 %s\n' "\$PPID" >halt
	chmod +x fail halt
	echo whsec_shop | holdmail hook new shop --verify stripe
	holdmail hook new restart
	holdmail hook new garage --max-age 1h
	CONCH_RELAY_SETUP=$(holdmail pair --show) ARCHON_DIDCOMM_DB=memory start
	"${pull[@]}" --exec ~/fail

	for time in $((EPOCHSECONDS - 1)) $EPOCHSECONDS; do
		call "$(hook shop)" -d "$body" \
			-H "Stripe-Signature: t=$time,v1=$(printf %s "$time.$body" | openssl dgst -sha256 -hmac whsec_shop -r | cut -d ' ' -f 1)"
	done
	NOTIFY_SOCKET=~/no-systemd setpriv --no-new-privs "${pull[@]}" --state ~/shop --exec ~/fail || true

	call "$(hook garage)" -d open
	call "$(hook garage)" -d close
	sleep 5
	"${pull[@]}" --state ~/garage --exec ~/fail --try-for 0 || true
	HOLDMAIL_PULL_RELAY=$url HOLDMAIL_PULL_EXEC=~/halt holdmail hook replay --failed --state ~/garage || [ $? -eq 137 ]

	call "$(hook restart)" -d now
	for _ in 1 2; do "${pull[@]}" --state ~/restart --exec ~/halt || [ $? -eq 137 ]; done
	stop "$relay"
	pack runs.tar.gz --exclude '*.sock' .config/holdmail/hooks{,-secrets} shop restart garage
	for name in shop restart garage; do record runs.json $name holdmail hook log --json --state ~/$name; done
}

# write_behind saves the records of a service that has started on a stale copy of its file. That copy was stale.db, and
# original.db has one more message.
write_behind() {
	new_home
	mkdir -p "$state-records" # as systemd does
	export HOLDMAIL_DATA=~/data
	start
	deposit first "$(holdmail identity show)"
	stop "$relay"
	cp data/holdmail.db stale.db
	start
	deposit second "$(holdmail identity show)"
	stop "$relay"
	mv data/holdmail.db original.db
	cp stale.db data/holdmail.db
	start
	await prints leftBehind holdmail status --json
	stop "$relay"
	pack behind.tar.gz .local data original.db stale.db
}

# post_push HOOK ID BODY [PATH] plays GitHub, whose resends have the same bytes.
post_push() {
	call "$(hook "$1")${4-}" -d "$3" -H 'X-GitHub-Event: push' -H "X-GitHub-Delivery: 00000000-0000-4000-8000-00000000000$2" \
		-H "X-Hub-Signature-256: sha256=$(printf %s "$3" | openssl dgst -sha256 -hmac secret -r | cut -d ' ' -f 1)"
}

# write_tries leaves three deliveries. 1 and 2 are refused deliveries of one event, and a replay has passed over 1. 3 is large,
# and was accepted with an output that no sender has got.
write_tries() {
	new_home
	printf '#!/bin/sh\ngrep -q large || exit 65\necho deployed\n' >deploy
	chmod +x deploy
	export HOLDMAIL_PULL_RELAY=$url HOLDMAIL_PULL_EXEC=~/deploy
	CONCH_RELAY_SETUP=$(holdmail pair --show) ARCHON_DIDCOMM_DB=memory start
	echo secret | holdmail hook new site --verify github
	holdmail pull --once
	for _ in 1 2; do
		post_push site a '{"ref":"main"}'
		holdmail pull --once || true
	done
	holdmail hook replay --failed || true
	post_push site b "$(printf '{"large":"%09000d"}' 0)"
	holdmail pull --once
	stop "$relay"
	record tries.json log holdmail hook log --json
	pack tries.tar.gz .config/holdmail/hooks{,-secrets} .local/state/holdmail/pull-ledger.db
}

# write_field leaves two hooks whose --if names a field that their pushes lack. The problem of site is dismissed.
write_field() {
	local name pull=(--relay "$url" --exec /bin/cat)
	new_home
	for name in site blog; do echo secret | holdmail hook new $name --verify github --on push --if branch=main; done
	CONCH_RELAY_SETUP=$(holdmail pair --show) ARCHON_DIDCOMM_DB=memory start
	holdmail pull "${pull[@]}" --once
	post_push site a '{"ref":"main"}'
	holdmail pull "${pull[@]}" --once
	holdmail doctor home "${pull[@]}" --dismiss || true
	post_push blog b '{"ref":"main"}'
	holdmail pull "${pull[@]}" --once
	stop "$relay"
	pack field.tar.gz .config/holdmail/hooks{,-secrets} .local
}

# write_archive leaves a relay whose full archive has skipped a copy, and a mail folder whose read has reported that.
write_archive() {
	local text way=(--relay "$onion" --socks 127.0.0.1:9050)
	new_home
	start_proxy
	HOLDMAIL_DATA=~/data HOLDMAIL_PUBLIC_URL=$onion start --max-recipient-messages 1
	holdmail policy archive "${way[@]}"
	for text in copied skipped; do
		deposit $text "$(holdmail identity show)"
		holdmail fetch $url --out fetched
	done
	holdmail read --archive "${way[@]}" 2>warnings
	grep '1 message got no copy' warnings
	stop "$relay"
	stop "$proxy" || true
	pack archive.tar.gz .config/holdmail/identity.mail data
}

# write_form leaves a message that the script of the relay's form has encrypted. Node.js stands for the browser, and runs
# the part of the script that comes before deposit.js. From release 10 on, draftBody adds the sender's name.
write_form() {
	local link
	new_home
	holdmail identity show >owners
	ARCHON_DIDCOMM_DB=memory HOLDMAIL_MAILBOXES=~/owners HOLDMAIL_PUBLIC_URL=$public start
	link=$(holdmail identity show --link)
	call -H 'Accept: text/html' "$url${link#"$public"}" >form.html
	node - >envelope <<-'END'
		const page = require('fs').readFileSync('form.html', 'utf8');
		const vm = require('vm');
		vm.runInThisContext(page.match(/<script.*?>(.*?)\/\/ Posts an envelope/s)[1]);
		const ui = { text: { value: 'Grüße from a browser' }, name: { value: 'Zoë' } };
		const draftBody = page.match(/^function draftBody.*?^}/ms);
		const body = draftBody ? vm.runInNewContext(`(${draftBody[0]})()`, { ui }) : { content: ui.text.value };
		const menu = { id: '1', filename: 'menu.txt', media_type: 'text/plain', data: { base64: toBase64URL(utf8('Soup of the day\n')) } };
		const offer = JSON.parse(atob(page.match(/data-offer="(.*?)"/)[1]));
		seal({ body, attachments: [menu] }, offer).then((text) => process.stdout.write(text));
	END
	holdmail deposit --file envelope $url
	holdmail read --relay $url
	stop "$relay"
	record form.json read holdmail read 1 --offline --json
	pack form.tar.gz .config/holdmail/identity.mail
}

# write_links leaves a list of owners with the names ann and bob-2, and records where their short links lead. The line of
# bob-2 also has a notification URL and a comment.
write_links() {
	local bob name
	new_home
	bob=$(holdmail identity new --relay $public --file bob.json)
	echo "$bob # next door" >owners
	holdmail mailbox allow --file owners "$(holdmail identity show)" --name Ann
	holdmail mailbox allow --file owners "$bob" --name bob-2 --notify https://ntfy.example/bob
	ARCHON_DIDCOMM_DB=memory HOLDMAIL_MAILBOXES=~/owners HOLDMAIL_PUBLIC_URL=$public start
	for name in ann bob-2; do
		record links.json $name lines <(call -w '%{redirect_url}\n' $url/to/$name)
	done
	stop "$relay"
	pack links.tar.gz owners
}

# write_summary leaves a large message from bob, with the summary that read NAME has kept.
write_summary() {
	new_home
	ARCHON_DIDCOMM_DB=memory HOLDMAIL_PUBLIC_URL=$public start
	holdmail contact add bob "$(holdmail identity new --relay $public --file bob.json)"
	head -c 40000 /dev/zero >photo
	holdmail send --identity bob.json "$(holdmail identity show)" 'Grüße with a photo' --attach photo
	holdmail read
	stop "$relay"
	record summary.json bob holdmail read bob --offline --json
	test -s "$config"/identity.mail/senders/*.summary
	pack summary.tar.gz .config/holdmail/{contacts,identity.mail}
}

# write_path leaves two deliveries of one event. 1 was refused for its path, and 2 was accepted once the hook allowed that path.
write_path() {
	local pull=(holdmail pull --relay "$url" --exec /bin/cat --once)
	new_home
	holdmail hook new site
	CONCH_RELAY_SETUP=$(holdmail pair --show) ARCHON_DIDCOMM_DB=memory start
	"${pull[@]}"
	post_push site a '{"ref":"main"}' /orders
	"${pull[@]}" || true
	holdmail hook set site --paths /orders
	post_push site a '{"ref":"main"}' /orders
	"${pull[@]}"
	stop "$relay"
	record path.json log holdmail hook log --json
	pack path.tar.gz .config/holdmail/hooks .local/state/holdmail/pull-ledger.db
}

# seal_parts NAME... has the script of the relay's form encrypt a message for each name, with the file NAME.txt in two parts.
# The envelopes are NAME, NAME.1 and NAME.2 in the folder envelopes. A reader must accept parts of any size, so these are small.
seal_parts() {
	local link
	link=$(holdmail identity show --link)
	call -H 'Accept: text/html' "$url${link#"$public"}" >form.html
	mkdir envelopes
	node - "$@" <<-'END'
		const fs = require('fs');
		const page = fs.readFileSync('form.html', 'utf8');
		const script = page.match(/<script.*?>(.*?^async function contentOf.*?^})/ms)[1];
		require('vm').runInThisContext(script.replace(/PART_BYTES = .*?;/, 'PART_BYTES = 16;'));
		globalThis.readRange = async (file, start, end) => new Uint8Array(await file.slice(start, end).arrayBuffer());
		const offer = JSON.parse(atob(page.match(/data-offer="(.*?)"/)[1]));
		process.argv.slice(2).forEach(async (name) => {
			const file = new File([`The two halves of ${name}\n`], `${name}.txt`, { type: 'text/plain' });
			const parts = await Promise.all([0, 1].map((i) => sealPart(file, i, offer)));
			parts.forEach(({ envelope }, i) => fs.writeFileSync(`envelopes/${name}.${i + 1}`, envelope));
			const content = await contentOf({ body: { content: name }, files: [file] }, () => parts.map(({ link }) => link));
			fs.writeFileSync(`envelopes/${name}`, await seal(content, offer));
		});
	END
}

deposit_sealed() { for name; do holdmail deposit --file "envelopes/$name" $url; done; }

# write_parts leaves the envelopes of seal_parts, and a mail folder with these messages:
#
#     1 whole      its file is joined
#     2 lacking    its second part has not come
#     3 completed  its second part has come late, and read could not print it again
#     4 deleted    it was deleted with its parts
#       loose      only its parts have come, and read has reported them
write_parts() {
	local name mail=$config/identity.mail
	new_home
	holdmail identity show >owners
	ARCHON_DIDCOMM_DB=memory HOLDMAIL_MAILBOXES=~/owners HOLDMAIL_PUBLIC_URL=$public start
	seal_parts whole lacking completed deleted loose
	deposit_sealed whole.{1,2} lacking.1 completed.1 deleted.{1,2} loose.{1,2}
	for name in whole lacking completed deleted; do
		deposit_sealed $name
		holdmail read
	done
	holdmail delete 4
	record parts.json whole holdmail read 1 --offline --json
	record parts.json lacking holdmail read 2 --offline --json
	deposit_sealed completed.2
	holdmail read >/dev/full || true
	stop "$relay"
	grep -rqx completed "$mail/unopened"
	ls "$mail"/{parts-reported,parts-searched,claimed,unopened/*.parts,senders/*.parts/0.sha256}
	pack parts.tar.gz .config/holdmail/identity.mail envelopes
}

# write_labels leaves a waiting letter with a tag and a persona.
write_labels() {
	new_home
	holdmail contact add May "$(holdmail identity new --relay $friend --file may.json)"
	holdmail send --socks 127.0.0.1:9050 --retry 0 May@work 'The contract' --tag Legal || [ $? -eq 75 ]
	pack labels.tar.gz .config/holdmail/{contacts,identity.mail}
}

hmac() { printf %s "$2" | openssl dgst -sha256 -hmac "$1" -r | cut -d ' ' -f 1; }

# write_repeats leaves four deliveries. 1 to 3 are equal requests to a hook with repeats=withhold, which were refused, accepted
# and withheld. 4 is an accepted event of Paddle.
write_repeats() {
	local program body='{"order":1}' pull=(holdmail pull --relay "$url" --once --exec)
	new_home
	printf '#!/bin/sh\nexit 65\n' >refuse
	chmod +x refuse
	echo 'a # secret' | holdmail hook new orders --verify hmac:X-Signature --repeats withhold
	echo pdl_ntfset_secret | holdmail hook new billing --verify paddle
	CONCH_RELAY_SETUP=$(holdmail pair --show) ARCHON_DIDCOMM_DB=memory start
	"${pull[@]}" /bin/cat
	for program in ~/refuse /bin/cat /bin/cat; do
		call "$(hook orders)" -d "$body" -H "X-Signature: $(hmac 'a # secret' "$body")"
		"${pull[@]}" "$program" || true
	done
	local time=$EPOCHSECONDS body='{"event_id":"evt_1","event_type":"transaction.paid"}'
	call "$(hook billing)" -d "$body" -H "Paddle-Signature: ts=$time;h1=$(hmac pdl_ntfset_secret "$time:$body")"
	"${pull[@]}" /bin/cat
	stop "$relay"
	record repeats.json log holdmail hook log --json
	pack repeats.tar.gz .config/holdmail/hooks{,-secrets} .local/state/holdmail/pull-ledger.db
}

# write_challenges leaves two accepted challenges of Slack. Only the sender at the hook prompt has got the answer.
write_challenges() {
	local pull body='{"type":"url_verification","challenge":"abc"}'
	new_home
	holdmail hook new late
	holdmail hook new prompt
	CONCH_RELAY_SETUP=$(holdmail pair --show) ARCHON_DIDCOMM_DB=memory start
	holdmail pull --relay $url --exec /bin/cat --once
	call "$(hook late)" -d "$body"
	holdmail pull --relay $url --exec /bin/cat 2>pull.log &
	pull=$!
	await prints accepted holdmail hook log --json
	await prints abc call "$(hook prompt)" -d "$body"
	stop $pull
	stop "$relay"
	pack challenges.tar.gz .config/holdmail/hooks .local/state/holdmail/pull-ledger.db
}

# write_uploads leaves a mail folder for each name below. Its outbox has a message to May with that name as its text, and the
# files a.txt and b.txt. The proxy refuses the whole envelope, so that even these small files go in parts, one for each.
# The folder NAME.relay has what the relay has got.
#
#     sealed   a draft that waits for the relay's offer
#     waiting  the relay has no part
#     halfway  the relay has confirmed the first part
#     stopped  like halfway, but send was stopped
#     killed   like halfway, but send was killed before it had saved its progress
write_uploads() {
	local name sender
	local -A fates=([sealed]='503' [waiting]='pass 503' [halfway]='pass pass 503' [stopped]='pass pass hang' [killed]='pass pass hang')
	new_home
	holdmail identity new --relay $friend --file may.json >owners
	holdmail contact add May "$(<owners)"
	for name in a b; do printf "$name%.0s" {1..100} >$name.txt; done
	ARCHON_DIDCOMM_DB=memory HOLDMAIL_MAILBOXES=~/owners HOLDMAIL_PUBLIC_URL=$onion start
	for name in "${!fates[@]}"; do
		# shellcheck disable=SC2086
		start_proxy 413 ${fates[$name]}
		# With the right port, send would call the relay on this machine directly.
		ARCHON_DIDCOMM_PORT=1 holdmail send --socks 127.0.0.1:9050 --retry 0 --mail "$name.mail" May "$name" --attach a.txt --attach b.txt &
		sender=$!
		case $name in
		stopped) await rm hanging && kill $sender ;;
		killed) await rm hanging && kill -9 $sender ;;
		esac
		if wait $sender; then return 1; fi
		stop "$proxy" || true
		holdmail fetch $url --identity may.json --out "$name.relay"
	done
	stop "$relay"
	grep -rq '"draft":true' sealed.mail/outbox
	for name in halfway stopped; do grep -rq '"progress":' $name.mail/outbox; done
	ls {waiting,halfway,stopped,killed}.mail/outbox/*.parts
	pack uploads.tar.gz .config/holdmail/contacts may.json owners {a,b}.txt {sealed,waiting,halfway,stopped,killed}.{mail,relay}
}

# write_evicted leaves the record of a full log, which has removed a failed delivery of the hook door.
write_evicted() {
	local size pull=(holdmail pull --relay "$url" --exec /bin/false --try-for 0 --log-max 1mb --once)
	new_home
	holdmail hook new door
	CONCH_RELAY_SETUP=$(holdmail pair --show) ARCHON_DIDCOMM_DB=memory start
	"${pull[@]}"
	for size in 500000 500001 500002; do
		head -c $size /dev/urandom >body
		call "$(hook door)" --data-binary @body
		"${pull[@]}" || true
	done
	stop "$relay"
	pack evicted.tar.gz .config/holdmail/hooks .local/state/holdmail/pull-evicted.json
}

# start_onion FLAG... starts the relay of the onion address. The commands call it through start_proxy.
start_onion() {
	export ARCHON_DIDCOMM_TOR_PROXY=127.0.0.1:9050 ARCHON_DIDCOMM_PORT=1 # with the right port, they would call it directly
	ARCHON_DIDCOMM_PORT=4236 HOLDMAIL_DATA=~/data HOLDMAIL_CONTROL=off HOLDMAIL_MAILBOXES=~/owners HOLDMAIL_PUBLIC_URL=$onion start "$@"
}

# behind FATES COMMAND... runs a command behind a proxy of its own. Spaces separate the fates.
behind() {
	local status=0
	# shellcheck disable=SC2086
	start_proxy $1
	"${@:2}" || status=$?
	stop "$proxy" || true
	return $status
}

# waits runs a command that must leave its message for a later try.
waits() { if "$@"; then return 1; else [ $? -eq 75 ]; fi; }

# seal_raw NAME has bob encrypt a message with that text, and the files NAME.1.txt and NAME.2.txt. The folder envelopes gets
# NAME.whole, which a proxy has refused for its size, the raw parts NAME.1 and NAME.2, and NAME, which repeats NAME.whole.
seal_raw() {
	local n fetched bob=(--identity bob.json --mail "$1.mail")
	for n in 1 2; do echo "File $n of $1" >"$1.$n.txt"; done
	behind '' holdmail read --mail scratch.mail # it announces raw parts
	waits behind 503 holdmail send "${bob[@]}" --retry 0 "$(holdmail identity show)" "$1" --attach "$1.1.txt" --attach "$1.2.txt"
	tail -n +2 "$1".mail/outbox/* >"envelopes/$1.whole"
	behind 413 holdmail outbox "${bob[@]}" --send
	mapfile -t fetched < <(behind '' holdmail fetch --out fetched)
	for n in 1 2; do mv "${fetched[n - 1]}" "envelopes/$1.$n"; done
	mv "${fetched[2]}" "envelopes/$1"
	jq -r .protected "envelopes/$1.1" | jq -Rr 'gsub("-"; "+") | gsub("_"; "/") | @base64d' | grep -q octet-stream
}

# write_folder leaves the envelopes of seal_raw, a relay, and the mail folders of an identity and the one before it. All
# messages are from the contact bob:
#
#     1 earlier  it has come to the old identity
#     2 joined   a repeat whose files are joined, and whose original has not come
#     3 deleted  an original that was deleted, and whose repeat has not come
#     4 photos   its folder is unpacked; the inbox page has marked it as unread
#     5 unsaved  its file could not be written
#       taken    its parts were taken from the relay, because that had refused mail
#       gone     its first part was downloaded, and another computer has then removed it
#       left     its first part was downloaded, and is still at the relay
#       sorting  a repeat with its parts, which a read has left in repeats/
#
# A search of the page has saved the index.
write_folder() {
	local ann name id mail=$config/identity.mail
	new_home
	rm "$config/identity.json"
	holdmail identity new --relay $friend >owners
	holdmail contact add bob "$(holdmail identity new --relay $friend --file bob.json)"
	start_onion
	behind '' holdmail send --identity bob.json "$(<owners)" earlier
	behind '' holdmail read
	ann=$(behind '' holdmail identity new --relay $friend --replace)
	echo "$ann" >>owners
	stop "$relay"
	start_onion
	mkdir envelopes
	for name in joined deleted taken gone left sorting; do seal_raw $name; done
	stop "$relay" # it would take the envelopes for repeated deposits
	start_onion

	start_proxy
	deposit_sealed joined{.1,.2,} deleted.whole
	holdmail read
	holdmail delete 3
	mkdir -p Photos/2026
	echo 'A beach' >Photos/2026/beach.txt
	holdmail send --identity bob.json "$ann" photos --attach Photos
	holdmail read
	echo 'Soup of the day' >menu.txt
	holdmail send --identity bob.json "$ann" unsaved --attach menu.txt
	chmod u-w "$mail/files"
	if holdmail read; then return 1; fi
	for name in 2 4; do record folder.json $name holdmail read $name --offline --json; done
	use_inbox_page "$(basename "$mail"/seen/000004-* | cut -d - -f 2-)"

	stop "$relay"
	start_onion --max-recipient-messages 2
	deposit_sealed taken.{1,2}
	if deposit_sealed taken; then return 1; fi
	holdmail read || true # this and each later read fail on the file of message 5
	stop "$relay"
	start_onion
	id=$(deposit_sealed gone.1)
	holdmail read || true
	holdmail remove "$id"
	deposit_sealed left.1
	holdmail read || true
	deposit_sealed sorting{.1,.2,}
	chmod u-w "$mail/new"
	holdmail read || true
	chmod u+w "$mail"/{files,new}
	stop "$relay"
	stop "$proxy" || true
	ls "$mail"/{left/*,parts-taken,parts-gone,repeats/*,repeated,deleted-whole,reserved,unopened/*.{unread,unsaved}} \
		"$mail"/senders/{*.parts/{checked,*.folder},index.summary/*}
	pack folder.tar.gz .config/holdmail/{contacts,identity*} owners envelopes data/holdmail.db
}

# use_inbox_page ID searches in the inbox page, and marks a message as unread.
use_inbox_page() {
	local page link session
	holdmail inbox --offline >link.txt &
	page=$!
	await grep '#' link.txt
	link=$(grep -om 1 'http://.*' link.txt)
	session=$(call "${link%#*}session" -X POST -H "Authorization: Bearer ${link#*#}" | jq -r .session)
	await prints '"left":0' call "${link%#*}state" -H "Authorization: Bearer $session" -d '{"search":"photos","count":10}'
	call "${link%#*}unread" -H "Authorization: Bearer $session" -d "[\"$1\"]"
	stop $page
}

# send_files NAME FLAG... sends the message that write_outbox describes.
send_files() { holdmail send --retry 0 --mail "$1.mail" "$1" "$1" --attach a.txt --attach b.txt "${@:2}"; }

# write_outbox leaves a relay, and a mail folder for each name below. Each has a message with that name as its text, and the files
# a.txt and b.txt, for the recipient of that name. The proxy refuses whole envelopes, so that even these small files go in parts.
#
#     draft      sealed for the sender, because the recipient could not be looked up
#     whole      one envelope, whose key its sender can open; the message "Later" waits behind it
#     keyless    one envelope of a sender without an identity
#     parts      parts that are messages, of which the relay has confirmed the first
#     raw        the same with raw parts
#     repeat     raw parts that were encrypted anew, because the recipient no longer announces them
#     started    like raw, but send was killed before it had saved its progress
#     unsent     one envelope of --no-outbox, which a proxy has answered with 502
#     refused    one envelope that was given up, because its recipient was not on the list yet
write_outbox() {
	local name sender cid=did:cid:bagaaieraxdxq4fm2kjh6yqjxjor3t2idczkmxd4v7in4u353fa6m6sms2pnq
	new_home
	for name in whole keyless parts raw repeat started unsent refused; do
		holdmail contact add $name "$(holdmail identity new --relay $friend --file $name.json)"
		[ $name = refused ] || holdmail identity show --file $name.json >>owners
	done
	holdmail contact add draft $cid
	for name in a b; do printf "$name%.0s" {1..100} >$name.txt; done
	start_onion
	for name in raw repeat started; do behind '' holdmail read --identity $name.json --mail scratch.mail; done # it announces raw parts

	waits behind 503 send_files draft --gatekeeper $onion
	waits behind 429 send_files whole
	waits behind 429 holdmail send --retry 0 --mail whole.mail whole Later
	mv "$config/identity.json" ann.json
	waits behind 503 send_files keyless --anonymous
	mv ann.json "$config/identity.json"
	for name in parts raw; do waits behind '413 pass pass 503' send_files $name; done
	waits behind '413 pass 503' send_files repeat
	behind '' holdmail fetch --identity repeat.json --out fetched
	waits behind 'pass 503' holdmail outbox --mail repeat.mail --send
	waits behind 502 send_files unsent --no-outbox
	waits behind 503 send_files refused
	behind '' holdmail outbox --mail refused.mail --send || true
	start_proxy 413 pass pass hang
	holdmail send --mail started.mail started started --attach a.txt --attach b.txt &
	sender=$!
	await rm hanging
	kill -9 $sender "$proxy"
	wait $sender "$proxy" || true
	stop "$relay"
	holdmail identity show --file refused.json >>owners

	for name in draft:'"draft":true' whole:'"whole":' keyless:'"messageID":' parts:'"receipt":' raw:'"raw":true' repeat:'"start":' \
		started:'"resumes":true' refused:'"given up"'; do
		grep -rq "${name#*:}" "${name%%:*}.mail/outbox"
	done
	ls whole.mail/outbox/*.followed unsent.mail/unsent/*
	pack outbox.tar.gz --exclude scratch.mail .config/holdmail/contacts owners {a,b}.txt ./*.{json,mail} data/holdmail.db
}

# post_part DID TEXT deposits a part that nobody can open, and prints its receipt.
post_part() {
	jq -cjn --arg did "$1" --arg text "$2" '{protected: ({holdmail_part: true} | @base64 | gsub("="; "")), iv: "aXY", ciphertext: $text,
		tag: "dGFn", recipients: [{header: {kid: ($did + "#key-1")}, encrypted_key: "a2V5"}]}' |
		call $url/didcomm --data-binary @- -o /dev/null -w '%header{holdmail-receipt}\n'
}

# fill_rows NAME gives a relay the rows of readers and receipts, in three runs that end with a kill. Ann's reader takes raw parts,
# and Bob's does not. Her parts are first and second, from two runs. He has discarded his part. The last relay goes on running.
fill_rows() {
	local ann bob
	ann=$(holdmail identity show) bob=$(holdmail identity show --file bob.json)
	start
	holdmail read --mail scratch.mail
	record rows.json "$1 first" lines <(post_part "$ann" first)
	record rows.json "$1 discarded" lines <(post_part "$bob" discarded)
	holdmail remove --identity bob.json "$(holdmail fetch $url --identity bob.json --keep | jq -r .id)" | grep -x '1 removed'
	for _ in 1 2; do
		kill -9 "$relay"
		wait "$relay" || true
		start
	done
	record rows.json "$1 second" lines <(post_part "$ann" second)
}

# write_rows saves the stores of fill_rows: the data folder of a killed relay, both kinds of backup, and the keys of Redis.
write_rows() {
	new_home
	{ holdmail identity show && holdmail identity new --relay $public --file bob.json; } >owners
	export HOLDMAIL_DATA=~/data HOLDMAIL_MAILBOXES=~/owners HOLDMAIL_PUBLIC_URL=$public
	record rows.json links lines <(holdmail identity show --link && holdmail identity show --link --file bob.json)
	start
	deposit counted "$(holdmail identity show)" # traffic.json then exists
	holdmail fetch --out fetched
	stop "$relay"
	fill_rows file
	holdmail backup backup.db
	: >relay.env
	holdmail backup --whole --unencrypted --env-file relay.env whole.tar
	kill -9 "$relay"
	wait "$relay" || true
	grep -q '"gaps".*"running"' data/traffic.json
	for row in '#readers/' '#receipts/ledger'; do grep -q $row backup.db; done
	pack rows.tar.gz --exclude '*.sock' owners data backup.db whole.tar

	start_redis
	export ARCHON_DIDCOMM_DB=redis ARCHON_REDIS_URL=redis://127.0.0.1:6379 HOLDMAIL_DATA=~/redis
	fill_rows redis
	stop "$relay"
	dump_redis rows.txt
	for row in '#readers/' '#receipts/ledger'; do grep -q $row $out/rows.txt; done
}

# write_killed leaves the whole state folder of a pull that was killed in the second of three deliveries. The first is accepted
# only according to the file beside the journal. The hook passes the output of its script on to senders.
write_killed() {
	local pull body
	new_home
	holdmail hook new shop --answer output
	printf '#!/bin/sh\ngrep first || { touch hangs; exec sleep 600; }\n' >program
	chmod +x program
	CONCH_RELAY_SETUP=$(holdmail pair --show) ARCHON_DIDCOMM_DB=memory start
	holdmail pull --relay $url --exec ~/program --once
	for body in first second third; do call "$(hook shop)" -d $body; done
	holdmail pull --relay $url --exec ~/program &
	pull=$!
	await test -e hangs
	kill -9 $pull
	wait $pull || true
	stop "$relay"
	pack killed.tar.gz --exclude '*.sock' .config/holdmail/hooks .local
	record killed.json log holdmail hook log --json
}

python3 -c 'import ctypes; exit(ctypes.CDLL(None).adjtimex(ctypes.create_string_buffer(512)) != 5)' ||
	{ echo 'the clock is synchronised: use a virtual machine without NTP' >&2 && exit 1; }
for part; do
	("write_$part")
done
