import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished, vi } from 'vitest'
import { LDAP_PACKAGES_DIR } from '../../../scripts/ldap-packages.mjs'
import { INVALID_CREDENTIALS_MESSAGE } from '../../../src/base/platform/native/pam.ts'
import { skip } from '../../setup/skip.ts'
import { startLoginServer } from '../../support/login-server.ts'
import { PrivateSystem } from '../../support/private-system.ts'

/* Real accounts, PAM, slapd and nslcd, set up with the commands of docs/operations/login.md. */

const REPO = join(import.meta.dirname, '../../..')
const PACKAGES = join(REPO, LDAP_PACKAGES_DIR)
const canRun = process.getuid() === 0 && existsSync(PACKAGES)
const PASSWORD = 'correct-horse'
const BASE = 'dc=example,dc=com'
const AS_ADMIN = `-x -H ldapi:/// -D cn=admin,${BASE} -w admin`
const REJECTED = { ok: false, why: INVALID_CREDENTIALS_MESSAGE }

/** Returns the code blocks of one language in a section of the page. */
function readDocumented(heading: string, language = 'sh'): string {
  const page = readFileSync(join(REPO, 'docs/operations/login.md'), 'utf8')
  const section = page.split(/^## /m).find((text) => text.startsWith(heading))
  const blocks = [...section.matchAll(new RegExp(`^( *)\`\`\`${language}\n([^]*?)^ *\`\`\``, 'gm'))]
  return blocks.map(([, indent, code]) => code.replace(new RegExp(`^${indent}`, 'gm'), '')).join('')
}

const ENTRIES = readDocumented('Log in with LDAP', 'ldif')

const SET_UP_DIRECTORY = `
printf '#!/bin/sh\\nexit 101\\n' >/usr/sbin/policy-rc.d; chmod 755 /usr/sbin/policy-rc.d
printf '127.0.0.1 localhost ldap.example.com %s\\n' "$(hostname)" >/etc/hosts
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=ldap.example.com \\
  -keyout /etc/ssl/ldap.key -out /etc/ssl/certs/ldap-ca.pem
chmod 644 /etc/ssl/ldap.key /etc/ssl/certs/ldap-ca.pem
debconf-set-selections <<EOF
slapd slapd/domain string example.com
slapd slapd/password1 password admin
slapd slapd/password2 password admin
EOF
# What the netq packages set up.
cp '${REPO}/packaging/netq-ts/pam' /etc/pam.d/netq
groupadd --force --system netq
groupadd --force --system netq-reader
# There is no network here, so the documented apt-get installs the downloaded packages, slapd among them.
apt-get() { dpkg --install --no-triggers '${PACKAGES}'/*.deb; }
${readDocumented('Log in with LDAP')}
service slapd start
# The init script can return before slapd listens.
timeout 60 sh -c 'until ldapwhoami -x -H ldapi:/// >/dev/null 2>&1; do sleep 0.1; done'
ldapmodify -Y EXTERNAL -H ldapi:/// <<EOF
dn: cn=config
changetype: modify
add: olcTLSCertificateFile
olcTLSCertificateFile: /etc/ssl/certs/ldap-ca.pem
-
add: olcTLSCertificateKeyFile
olcTLSCertificateKeyFile: /etc/ssl/ldap.key

dn: cn=module{0},cn=config
changetype: modify
add: olcModuleLoad
olcModuleLoad: ppolicy

dn: olcOverlay=ppolicy,olcDatabase={1}mdb,cn=config
changetype: add
objectClass: olcPPolicyConfig
olcPPolicyDefault: cn=policy,${BASE}
EOF
ldapadd ${AS_ADMIN} <<EOF
dn: cn=policy,${BASE}
objectClass: device
objectClass: pwdPolicy
pwdAttribute: userPassword
pwdLockout: TRUE

dn: ou=people,${BASE}
objectClass: organizationalUnit

dn: ou=groups,${BASE}
objectClass: organizationalUnit

${ENTRIES}
EOF
ldappasswd ${AS_ADMIN} -s ${PASSWORD} uid=alice,ou=people,${BASE}
# Two seconds for each wrong password would only slow the tests down.
sed -i '/pam_unix.so/s/$/ nodelay/' /etc/pam.d/common-auth
service nslcd restart
`

let system: PrivateSystem
beforeAll(async () => {
  if (!canRun) return
  system = new PrivateSystem()
  await system.start()
  await system.run(SET_UP_DIRECTORY)
})
afterAll(() => system?.stop())
beforeEach(() => {
  if (!canRun) skip("needs root and Debian's LDAP packages")
  system.hostPamHelper()
  onTestFinished(async () => void (await system.run(`cp '${REPO}/packaging/netq-ts/pam' /etc/pam.d/netq`)))
})

let nextUid = 30_000
const toDn = (user: string) => `uid=${user},ou=people,${BASE}`
const modify = (dn: string, change: string) =>
  `ldapmodify ${AS_ADMIN} <<< $'dn: ${dn}\\nchangetype: modify\\n${change}'`
const setAttribute = (user: string, name: string, value: string) =>
  modify(toDn(user), `replace: ${name}\\n${name}: ${value}`)

function addLdapUser(user: string): string {
  const entry = ENTRIES.split('\n\n')[0].replaceAll('alice', user).replace('20001', String(nextUid++))
  return `ldapadd ${AS_ADMIN} <<< '${entry}\nuserPassword: ${PASSWORD}'`
}

const READERS_DN = `cn=netq-reader,ou=groups,${BASE}`

function addLdapReader(user: string): string {
  return `${addLdapUser(user)}\n${modify(READERS_DN, `add: memberUid\\nmemberUid: ${user}`)}`
}

const addLocalUser = (user: string) =>
  `useradd -l -G netq-reader ${user}; usermod -p "$(openssl passwd -6 ${PASSWORD})" ${user}`

/** Logs each user in, runs each one's command, and returns the code with which each session ended. */
async function endSessions(add: (user: string) => string, commands: Record<string, string>) {
  const server = startLoginServer(system.paths)
  const users = Object.keys(commands)
  await system.run(users.map(add).join('\n'))
  const sessions: string[] = []
  for (const user of users) sessions.push((await server.logIn(user, PASSWORD)).session)
  await server.monitor.poll()
  for (const [index, user] of users.entries())
    expect(await server.lookUp(sessions[index])).toMatchObject({ user })
  await system.run(Object.values(commands).join('\n'))
  await server.monitor.poll()
  const codes = Object.fromEntries(
    server.events.flatMap(({ action, user, code }) =>
      action === 'console session end' ? [[user, code]] : [],
    ),
  )
  for (const [index, user] of users.entries())
    expect(await server.lookUp(sessions[index])).toMatchObject(user in codes ? { ended: 'locked' } : { user })
  return codes
}

it('locking, expiring or deleting a local account ends its session, and a password change does not', async () => {
  const codes = await endSessions(addLocalUser, {
    passwd1: 'passwd -l passwd1',
    usermod1: 'usermod -L usermod1',
    usermod2: 'usermod -e 1 usermod2',
    chage1: 'chage -E 0 chage1',
    userdel1: 'userdel userdel1',
    replaced: 'userdel replaced; useradd -l -u 4711 -p x replaced',
    removed: 'gpasswd -d removed netq-reader',
    changed: 'usermod -p x changed; chage -d 0 changed',
  })
  expect(codes).toEqual({
    passwd1: 'account-locked',
    usermod1: 'account-locked',
    usermod2: 'account-denied',
    chage1: 'account-denied',
    userdel1: 'account-deleted',
    replaced: 'account-deleted',
    removed: 'account-no-role',
  })
})

it('an LDAP account logs in, and administers while it is in the LDAP group netq', async () => {
  const server = startLoginServer(system.paths)
  await system.run(addLdapReader('bob'))
  expect(await server.logIn('alice', 'guessed')).toMatchObject(REJECTED)
  expect(await server.logIn('nobody-at-all', PASSWORD)).toEqual(REJECTED)
  expect(await server.logIn('bob', PASSWORD)).toMatchObject({ ok: true, administers: false })
  const { session, ...login } = await server.logIn('alice', PASSWORD)
  expect(login).toEqual({ ok: true, user: 'alice', administers: true, role: 'administrator' })
  expect(await server.authorizeChange(session)).toBe('alice')
  await system.run(modify(`cn=netq,ou=groups,${BASE}`, 'delete: memberUid'))
  await expect(server.authorizeChange(session)).rejects.toThrow(/read-only/)
  await system.run(modify(`cn=netq,ou=groups,${BASE}`, 'add: memberUid\\nmemberUid: alice'))
})

it('the command in the refusal lets a local or an LDAP account log in', async () => {
  const server = startLoginServer(system.paths)
  await system.run(`${addLocalUser('carol')}; gpasswd -d carol netq-reader\n${addLdapUser('dave')}`)
  for (const user of ['carol', 'dave']) {
    expect(await server.logIn(user, 'guessed')).toMatchObject(REJECTED)
    const command = (await server.logIn(user, PASSWORD)).why.split(': sudo ')[1]
    expect(command).toBe(`adduser ${user} netq-reader`)
    await system.run(command)
    expect(await server.logIn(user, PASSWORD)).toMatchObject({ ok: true, role: 'reader' })
  }
})

it('a deleted LDAP entry, shadowExpire and a permanent ppolicy lock end the session', async () => {
  const codes = await endSessions(addLdapReader, {
    deleted: `ldapdelete ${AS_ADMIN} ${toDn('deleted')}`,
    expired: setAttribute('expired', 'shadowExpire', '1'),
    locked: setAttribute('locked', 'pwdAccountLockedTime', '000001010000Z'),
    lockedout: setAttribute('lockedout', 'pwdAccountLockedTime', '20200101000000Z'),
    unlisted: modify(READERS_DN, 'delete: memberUid\\nmemberUid: unlisted'),
    rekeyed: setAttribute('rekeyed', 'userPassword', '!x'),
  })
  expect(codes).toEqual({
    deleted: 'account-deleted',
    expired: 'account-denied',
    locked: 'account-denied',
    unlisted: 'account-no-role',
  })
})

it('pam_oath asks for a one-time code after the right password, and accepts it once', async () => {
  const server = startLoginServer(system.paths)
  await system.run(readDocumented('Require a one-time code'))
  const code = (await system.run('oathtool --totp $(cut -d" " -f4 /var/lib/oath/users)')).trim()
  expect(await server.logIn('alice', 'guessed')).not.toHaveProperty('prompt')
  const logIn = async (answer: string) => {
    const pending = await server.logIn('alice', PASSWORD)
    expect(pending.prompt).toMatchObject({ text: "One-time password (OATH) for `alice':", echo: false })
    return server.answer(pending, answer)
  }
  expect(await logIn('abcdef')).toEqual(REJECTED)
  const { session } = await logIn(code)
  await server.monitor.poll()
  expect(await server.lookUp(session)).toEqual({ user: 'alice', administers: true, role: 'administrator' })
  expect(await logIn(code)).toEqual(REJECTED)
})

it('an account that is locked while PAM waits for its code cannot finish the login', async () => {
  const server = startLoginServer(system.paths)
  await system.run(
    `${addLocalUser('late')}\n${readDocumented('Require a one-time code').replaceAll('alice', 'late')}`,
  )
  const code = (await system.run('oathtool --totp $(grep late /var/lib/oath/users | cut -d" " -f4)')).trim()
  const pending = await server.logIn('late', PASSWORD)
  expect(pending).toHaveProperty('prompt')
  await system.run('passwd -l late')
  expect(await server.answer(pending, code)).toEqual(REJECTED)
})

it("pam_access decides by the browser's address", async () => {
  const server = startLoginServer(system.paths)
  await system.run(readDocumented('Restrict logins by address'))
  expect(await server.logIn('alice', PASSWORD, '198.51.100.7')).toEqual(REJECTED)
  const { session } = await server.logIn('alice', PASSWORD, '192.0.2.7')
  await server.monitor.poll()
  expect(await server.lookUp(session)).toMatchObject({ user: 'alice' })
})

it('during a directory outage, its sessions only read and end after an hour, and local locks still work', async () => {
  const server = startLoginServer(system.paths)
  await system.run(['gone', 'stays'].map(addLocalUser).join('\n'))
  const [ldap, gone, stays] = await Promise.all(
    ['alice', 'gone', 'stays'].map(async (user) => (await server.logIn(user, PASSWORD)).session),
  )
  // Without the retries, nslcd gives up at once instead of after 10 s.
  await system.run(
    'userdel gone; echo reconnect_retrytime 1 >>/etc/nslcd.conf; service slapd stop; service nslcd restart',
  )
  await server.monitor.poll()
  expect(await server.lookUp(gone)).toEqual({ ended: 'locked' })
  expect(await server.lookUp(ldap)).toMatchObject({ user: 'alice' })
  expect(server.warnings).toEqual([expect.stringContaining('cannot check the account alice')])
  await expect(server.authorizeChange(ldap)).rejects.toThrow(/read-only/)
  expect(await server.logIn('alice', PASSWORD)).toMatchObject({ ok: false })

  vi.setSystemTime(Date.now() + 3_600_000)
  onTestFinished(() => void vi.useRealTimers())
  const restarted = startLoginServer(system.paths)
  await restarted.monitor.poll()
  expect(await restarted.lookUp(ldap)).toEqual({ ended: 'unverified' })
  expect(await restarted.lookUp(stays)).toMatchObject({ user: 'stays' })
})
