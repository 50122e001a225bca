/** Where the guest mounts the shared directory. */
export const GUEST_MAILBOX = '/run/lab/box'

/**
 * Runs commands inside a User-mode Linux guest. Scripts arrive in a shared directory as `<number>.<timeout in
 * seconds>.sh`. `<number>.out` and `<number>.err` are complete once `<number>.status` exists. A serial line
 * would lose commands that follow a long one (see README.md).
 */
export const RUNNER = `#!/bin/bash
# Runs the scripts that appear in a directory of the host, concurrently.
shopt -s nullglob
box=${GUEST_MAILBOX}
mkdir -p $box
mountpoint -q $box || mount -t hostfs none $box -o "$(sed -n 's/.*lab_box=\\([^ ]*\\).*/\\1/p' /proc/cmdline)"
# Reading this empty FIFO sleeps without forking.
rm -f /run/lab/never
mkfifo /run/lab/never
exec 3<>/run/lab/never
: >$box/ready
while :; do
  for script in $box/*.sh; do
    name=\${script##*/}
    number=\${name%%.*}
    seconds=\${name#*.}
    at=/run/lab/$number
    mv "$script" $at
    (
      timeout --kill-after=5 "\${seconds%.sh}" bash $at >$at.out 2>$at.err </dev/null 3>&-
      echo $? >$at.status
      # The status file goes last: it marks the result as complete.
      cp $at.out $at.err $box/
      cp $at.status $box/$number.part
      mv $box/$number.part $box/$number.status
      rm -f $at $at.out $at.err $at.status
    ) &
  done
  read -r -t 0.2 -u 3
done
`

export const RUNNER_UNIT = `[Unit]
Description=netq lab command runner
DefaultDependencies=no
After=local-fs.target

[Service]
ExecStart=/usr/local/sbin/lab-runner
Restart=always
Environment=LANG=C.UTF-8 DEBIAN_FRONTEND=noninteractive

[Install]
WantedBy=multi-user.target
`
