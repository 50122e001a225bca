const MASK = '<masked>'

/** A word that introduces a secret, alone or at the end of a compound such as `area-password`. */
const SECRET_WORD = [
  ...['pass', 'pwd?', 'psk', 'credentials?', 'bearer', 'md5', 'auth(?:entication|orization)?'],
  '(?:api|access|auth|private|secret|shared)?key(?:-string|-?chain)?',
  '(?:snmp\\S*|description)(?: .*?)? community',
].join('|')
/** These also count without a separator before them, as in `PGPASSWORD` and `accessToken`. */
const SECRET_SUFFIX = 'pass(?:word|wd|phrase|code)|secret|token'
const SECRET = new RegExp(
  `((?:(?<![a-z\\d])(?:${SECRET_WORD})|${SECRET_SUFFIX})[\\\\"']*[\\s=:]+)\\S.*`,
  'is',
)
const URL_CREDENTIALS = /(?<=:\/\/)\S+@/g
/** The path of a webhook, or the query of a signed URL, is itself the secret. */
const URL_PATH = /(:\/\/[^\s/?#]*[/?#])\S+/g
/** FRR commands that have such a word but no secret. Some open a section, which must keep its name. */
const PUBLIC_COMMANDS =
  /^(key chain \S+|key \d+|(ip ospf|area \S+) authentication( message-digest| null)?|route-map \S+ (permit|deny) \d+|(ip|ipv6) prefix-list \S+ seq .*)$/
/** The SSH form of an RPKI cache has a user name and the paths of keys. */
const RPKI_SSH_ARGUMENTS =
  /^(rpki cache (?:ssh )?(?!tcp )\S+ \d+ )(?!source |preference ).*?(?= preference |$)/

/** Masks everything after the first word that introduces a secret, because a secret can contain spaces. */
const maskText = (text: string): string =>
  text.replace(URL_CREDENTIALS, `${MASK}@`).replace(URL_PATH, `$1${MASK}`).replace(SECRET, `$1${MASK}`)

export function maskFrrLine(line: string): string {
  return PUBLIC_COMMANDS.test(line) ? line : maskText(line.replace(RPKI_SSH_ARGUMENTS, `$1${MASK}`))
}

/** nft escapes nothing in a comment, which comes last, so the text extends to the last quote. */
const NFT_COMMENT = /(?<=(?:^| )comment ").*(?=")/s
/** How nft prints the string match of an iptables-nft rule. */
const NFT_STRING_MATCH = /(?<=STRING match +!? ?)".*"(?= ALGO )/s

/** A filter rule can hold a secret only in free text, or in the payload that it matches. */
export function maskFilterRule(rule: string): string {
  return rule
    .replace(NFT_COMMENT, maskText)
    .replace(NFT_STRING_MATCH, MASK)
    .replace(/(--(?:\S*secret|(?:hex-)?string) )("(?:\\.|[^"\\])*"|\S+)/g, `$1${MASK}`)
    .replace(/"((?:\\.|[^"\\])*)"/g, (_, text: string) => `"${maskText(text)}"`)
    .replace(/(?<=--comment )[^"\s]+/g, maskText)
}
