#!/bin/bash

settings_file="/etc/$app.env"

# holdmail runs a command for the relay of this app, as its user.
holdmail() {
	ynh_exec_as_app env HOLDMAIL_ENV_FILE="$settings_file" HOLDMAIL_DATA="$data_dir" HOLDMAIL_CONTROL="$data_dir/control.sock" \
		"$install_dir/holdmail" "$@"
}

# prepare_settings makes a file of settings that only root can change, and that only the relay can read besides.
prepare_settings() {
	[ -e "$settings_file" ] || echo "# Settings of the relay: https://github.com/holdmail/holdmail/blob/main/docs/settings.md" >"$settings_file"
	chown "root:$app" "$settings_file"
	chmod 640 "$settings_file"
}

# keep_authorization stops the portal from removing Basic credentials, which a webhook's program at home checks. The
# relay trusts no header of the portal. nginx must be reloaded afterwards.
keep_authorization() {
	ynh_app_setting_set --key=protect_against_basic_auth_spoofing --value=false
	yunohost app ssowatconf # the portal reads a file that is generated from the settings
}
