export const MASK = '<masked>'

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
/** The second branch skips the rest of a word without `@`, which keeps the time linear. */
const URL_CREDENTIALS = /(?<=:\/\/)(?:(\S+@)|\S+)/g
/** The path of a webhook, or the query of a signed URL, is itself the secret. */
const URL_PATH = /(:\/\/[^\s/?#]*[/?#])\S+/g

export const introducesSecret = (word: string): boolean => SECRET.test(`${word} x`)

/** Masks everything after the first word that introduces a secret, because a secret can contain spaces. */
export const maskText = (text: string): string =>
  text
    .replace(URL_CREDENTIALS, (all, credentials) => (credentials ? `${MASK}@` : all))
    .replace(URL_PATH, `$1${MASK}`)
    .replace(SECRET, `$1${MASK}`)
