import type { AdminCommandSpecs } from '../../../cli/core/command.ts'
import type { ScalarSetting } from '../scalar-setting.ts'

/** Builds the commands that change and show a scalar setting. */
export function toScalarSettingCommands({
  name,
  formerName,
  values,
  commands,
  wire,
  routes,
}: ScalarSetting): AdminCommandSpecs {
  if ('byValue' in commands)
    return Object.fromEntries(
      Object.entries(commands.byValue).map(([value, { verb, summary }]) => [
        `config ts ${verb} ${commands.noun}`,
        { summary, route: routes.set, body: () => wire.toRequest(value) },
      ]),
    )
  const aliases = formerName === undefined ? {} : { aliases: { [formerName]: name } }
  return {
    [`config ts set ${name} (${values.join('|')})`]: {
      ...aliases,
      summary: commands.set,
      examples: [`netq config ts set ${name} ${commands.example}`],
      route: routes.set,
      body: (args) => wire.toRequest(values.find((value) => args[value])!),
    },
    [`config ts show ${name}`]: { ...aliases, summary: commands.show, route: routes.show },
  }
}
