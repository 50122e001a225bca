import type { ScalarSetting } from '../../settings/framework/scalar-setting.ts'
import type { AdminCommandSpecs } from '../core/command.ts'

/** Builds the commands that change and show a scalar setting. */
export function toScalarSettingCommands({
  name,
  values,
  commands,
  routes,
}: ScalarSetting): AdminCommandSpecs {
  return {
    [`set ${name} (${values.join('|')})`]: {
      summary: commands.set,
      examples: [`netq set ${name} ${commands.example}`],
      route: routes.set,
      body: (args) => ({ mode: values.find((value) => args[value]) }),
    },
    [commands.showUsage ?? `show ${name}`]: { summary: commands.show, route: routes.show },
  }
}
