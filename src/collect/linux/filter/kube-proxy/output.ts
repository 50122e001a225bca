/**
 * Lists kube-proxy's tables apart from the others, and shrinks them as soon as they are read. With 5,000
 * services they are 7 MB of text, which five tables would otherwise keep and parse.
 */
import type { Row } from '../../../../tables/core/table.ts'
import { foldIptablesSave } from './iptables.ts'
import { foldNftablesTable } from './nftables.ts'

/**
 * Defines `list_ruleset`, which is `nft list ruleset` without kube-proxy's tables, which are in `$kube`.
 * `nft list tables` reads every rule, which takes 185 MB for 5,000 services, and `list flowtables` does not.
 */
export const DEFINE_LIST_RULESET = `tables=$(nft list flowtables 2>/dev/null | while read -r word family name _; do
  [ "$word" = table ] || continue
  case "$family $name" in
    ('ip kube-proxy' | 'ip6 kube-proxy') ;;
    ('ip nat' | 'ip6 nat') command -v \${family}tables-nft-save && nft list chain $family nat KUBE-PROXY-CANARY ;;
    (*) false ;;
  esac >/dev/null 2>&1 && echo "kube:$family:$name" || echo "$family:$name"
done)
kube=
for table in $tables; do case $table in kube:*) kube="$kube \${table#kube:}" ;; esac; done
list_ruleset() {
  [ -n "$kube" ] || { nft $1 list ruleset; return; }
  for table in $tables; do
    case $table in kube:*) ;; *) nft $1 list table "\${table%%:*}" "\${table#*:}" || return ;; esac
  done
}`

/** Prints what `list_ruleset` omits, apart from the `nat` tables, which `iptables-nft-save` prints. */
export const PRINT_KUBE_TABLES = `[ -z "$kube" ] || echo "# kube-proxy$kube"
for table in $kube; do
  case $table in *:kube-proxy)
    (ulimit -c 0; ulimit -d 524288; nft list table "\${table%%:*}" kube-proxy) || exit 1
  esac
done`

const KUBE_HEAD = /^# kube-proxy (.*)\n/m
const SAVE_HEAD = /^(?=# ip6?tables(?:-nft)?-save$)/m
const SERVICES_HEAD = '\n# kube-services\n'

interface Folded {
  readonly text: string
  readonly rows: readonly Row[]
}

/** Replaces the rules of services with their rows, in the output of a script that lists netfilter's rules. */
export function condenseKubeRules(output: string): string {
  if (!output.includes('\n:KUBE-SERVICES ') && !KUBE_HEAD.test(output)) return output
  const [others = '', omitted, tables = ''] = output.split(KUBE_HEAD)
  const saves = others.split(SAVE_HEAD)
  for (const [, family] of omitted?.matchAll(/(\w+):nat/g) ?? [])
    if (!saves.some((text) => text.startsWith(`# ${family}tables-`) && /^\*nat$.*?^COMMIT$/ms.test(text)))
      throw new Error(`${family}tables-nft-save cannot print kube-proxy's table nat`)
  const parts: Folded[] = [
    ...saves.map(foldSave),
    { text: omitted === undefined ? '' : `# kube-proxy ${omitted}\n`, rows: [] },
    ...tables
      .split(/^(?=table )/m)
      .map((text) => foldNftablesTable(text, text.startsWith('table ip6 ') ? 'ip6' : 'ip')),
  ]
  const services = JSON.stringify(parts.flatMap(({ rows }) => rows))
  return [...parts.map(({ text }) => text), SERVICES_HEAD, services].join('')
}

function foldSave(text: string): Folded {
  const [, family, isNft] = /^# (ip6?)tables(-nft)?-save\n/.exec(text) ?? []
  return family && text.includes('\n:KUBE-SERVICES ')
    ? foldIptablesSave(text, family, isNft ? 'iptables' : 'iptables-legacy')
    : { text, rows: [] }
}

/** The parts of what `condenseKubeRules` returns. */
interface CondensedOutput {
  /** What the script prints on any node. */
  readonly rules: string
  /** The listing of kube-proxy's own tables. Undefined if `list_ruleset` omitted nothing. */
  readonly tables: string | undefined
  /** The rows of `kube-service`, as JSON. */
  readonly services: string
}

export function splitCondensedOutput(output = ''): CondensedOutput {
  const end = output.lastIndexOf(SERVICES_HEAD)
  if (end < 0) return { rules: output, tables: undefined, services: '[]' }
  const [rules = '', , tables] = output.slice(0, end).split(KUBE_HEAD)
  return { rules, tables, services: output.slice(end + SERVICES_HEAD.length) }
}
