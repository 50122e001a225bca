/** Ansible's connection variables. Which of them count depends on the driver, which the server chooses. */

import { parseJumpHost } from '../../../base/text/net/jump-host.ts'
import type { ConnectionSetting } from './device-list.ts'
import { splitShellWords } from './inventory-ini.ts'

const CONNECTION_VARIABLE =
  /^ansible_(?!ssh_host$)(ssh_|paramiko_|libssh_|httpapi_|netconf_|network_cli_|persistent_|become|private_key|host_key_|(connection|user|password|port|\w*timeout)$)\w{0,60}$/
/** eAPI is read only over HTTPS. */
const HTTP_PORTS = ['80', '8080']

/** @param readText returns a variable, unless it is a template, encrypted or not one value */
export function listConnectionSettings(
  names: readonly string[],
  readText: (name: string) => string | undefined,
): ConnectionSetting[] {
  // With these, `ansible_port` is that of another service.
  const isSsh = !/(netconf|httpapi|grpc)$/.test(readText('ansible_connection') ?? '')
  const isHttps = !/^(no|false|off|0)$/i.test(readText('ansible_httpapi_use_ssl') ?? '')
  return names
    .filter((name) => CONNECTION_VARIABLE.test(name))
    .flatMap((name): ConnectionSetting | ConnectionSetting[] => {
      const text = readText(name) ?? ''
      if (name === 'ansible_connection')
        return isSsh
          ? { name, transport: 'ssh' }
          : text.endsWith('httpapi')
            ? { name, transport: 'eapi' }
            : { name }
      if (name === 'ansible_httpapi_use_ssl' && isHttps) return { name, transport: 'eapi' }
      // A port that cannot be read must not become the standard one, where another system may listen.
      const port = text || `{{ ${name} }}`
      if (/^ansible_(ssh_)?port$/.test(name) && isSsh) return { name, transport: 'ssh', port }
      if (name === 'ansible_httpapi_port' && isHttps && !HTTP_PORTS.includes(text))
        return { name, transport: 'eapi', port }
      const { jump, hasOthers } = name.endsWith('_proxy_command')
        ? parseProxyCommand(text)
        : parseSshArguments(name.endsWith('_args') ? text : '')
      if (jump === undefined || !parseJumpHost(jump)) return { name }
      return [
        { name, transport: 'ssh', jump },
        ...(hasOthers ? [{ name: `all but the jump host in ${name}` }] : []),
      ]
    })
}

interface ProxyOptions {
  readonly jump?: string | undefined
  readonly hasOthers?: boolean
}

/** Returns the options of an ssh command by their letter, or by their lowercase name after `-o`. */
function parseSshOptions(words: readonly string[]): { options: Map<string, string>; operands: string[] } {
  const options = new Map<string, string>()
  const operands = [] as string[]
  const queue = words.values()
  for (const word of queue) {
    const [, letter, attached] = /^-[46AaCNnqTtvXx]*([bcFiJlmopSW])(.*)$/.exec(word) ?? []
    const value = letter ? attached || (queue.next().value ?? '') : ''
    const [, key = '', setting = ''] = /^(\w+)[\s=]+(.*)$/.exec(value) ?? []
    if (letter === 'o') options.set(key.toLowerCase(), setting)
    else if (!word.startsWith('-')) operands.push(word)
    else if (word !== '-q') options.set(letter ?? word, value)
  }
  return { options, operands }
}

function parseSshArguments(text: string): ProxyOptions {
  const { options } = parseSshOptions(splitShellWords(text))
  const command = parseProxyCommand(options.get('proxycommand') ?? '')
  const jump = options.get('J') ?? options.get('proxyjump') ?? command.jump
  return jump === 'none' ? {} : { jump, hasOthers: options.size > 1 || command.hasOthers === true }
}

/** Understands `ssh -W %h:%p host` and `ssh host nc %h %p`. The command is never run. */
function parseProxyCommand(text: string): ProxyOptions {
  const [program = '', ...words] = splitShellWords(text)
  const {
    options,
    operands: [host, ...remote],
  } = parseSshOptions(words)
  const isForward = /^\[?%h\]?:%p$/.test(options.get('W') ?? '') || remote.join(' ') === 'nc %h %p'
  const isChained = ['J', 'proxyjump', 'proxycommand'].some((key) => options.has(key))
  if (!/(^|\/)ssh$/.test(program) || !host || !isForward || isChained) return {}
  const user = options.get('l') ?? options.get('user')
  const port = options.get('p') ?? options.get('port')
  return {
    jump: `${user && !host.includes('@') ? `${user}@` : ''}${host}${port ? `:${port}` : ''}`,
    hasOthers: options.keys().some((key) => !['W', 'l', 'user', 'p', 'port'].includes(key)),
  }
}
