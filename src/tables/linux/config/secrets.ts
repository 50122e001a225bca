const MASK = '<masked>'

/** A word that introduces a secret, alone or at the end of a compound such as `area-password`. */
const SECRET_WORD = [
  ...['pass(?:word|wd|phrase)?', 'pwd?', 'secret', 'token', 'psk', 'credentials?', 'bearer'],
  ...[
    '(?:api)?key(?:-string|-?chain)?',
    'md5',
    'auth(?:entication|orization)?',
    'snmp\\S*(?: .*?)? community',
  ],
].join('|')
const SECRET = new RegExp(`((?<![a-z\\d])(?:${SECRET_WORD})[\\s=:]+)\\S.*`, 'i')
const URL_CREDENTIALS = /(?<=:\/\/)\S+@/g
/** FRR commands that have such a word but no secret. Some open a section, which must keep its name. */
const PUBLIC_COMMANDS =
  /^(key chain \S+|key \d+|(ip ospf|area \S+) authentication( message-digest| null)?|route-map \S+ (permit|deny) \d+|(ip|ipv6) prefix-list \S+ seq .*)$/
/** The SSH form of an RPKI cache has a user name and the paths of keys. */
const RPKI_SSH_ARGUMENTS =
  /^(rpki cache (?:ssh )?(?!tcp )\S+ \d+ )(?!source |preference ).*?(?= preference |$)/

/** Masks everything after the first word that introduces a secret, because a secret can contain spaces. */
const maskText = (text: string): string =>
  text.replace(URL_CREDENTIALS, `${MASK}@`).replace(SECRET, `$1${MASK}`)

export function maskFrrLine(line: string): string {
  return PUBLIC_COMMANDS.test(line) ? line : maskText(line.replace(RPKI_SSH_ARGUMENTS, `$1${MASK}`))
}

/** A filter rule can hold a secret only in free text, or in the payload that it matches. */
export function maskFilterRule(rule: string): string {
  return rule
    .replace(/(--(?:\S*secret|(?:hex-)?string) )("(?:\\.|[^"\\])*"|\S+)/g, `$1${MASK}`)
    .replace(/"((?:\\.|[^"\\])*)"/g, (_, text: string) => `"${maskText(text)}"`)
    .replace(/(?<=--comment )[^"\s]+/g, maskText)
}
