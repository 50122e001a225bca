/**
 * What carries out commands in a machine with a kernel of its own. They come as scripts in a folder of the
 * host, `<number>.<seconds>.sh`, which may take so many seconds; what they printed is there as `<number>.out`
 * and `<number>.err` once `<number>.status` is. A serial line lost the commands after a long one (decision
 * 18).
 */
export const RUNNER = `#!/bin/bash
# Commands of the lab: scripts that appear in a folder of the host, carried out beside each other.
shopt -s nullglob
box=/run/lab/box
mkdir -p $box
mountpoint -q $box || mount -t hostfs none $box -o "$(sed -n 's/.*lab_box=\\([^ ]*\\).*/\\1/p' /proc/cmdline)"
# Nothing ever comes from there: a wait that starts no program.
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
      # The status last: it tells that all is there.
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
Description=Commands of the lab
DefaultDependencies=no
After=local-fs.target

[Service]
ExecStart=/usr/local/sbin/lab-runner
Restart=always
Environment=LANG=C.UTF-8 DEBIAN_FRONTEND=noninteractive

[Install]
WantedBy=multi-user.target
`
