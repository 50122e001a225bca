import { type CatalogValue, defineCatalog, fixedText, safeName, template } from './catalog.ts'
import { controllerReasons } from './controller-reasons.ts'

/** What a change that was asked for waits for, or what is done for it now; without a full stop. */
export const waitReasons = defineCatalog({
  'change-before': fixedText('the change before it'),
  'no-master': fixedText('no server is the master now: waiting for one'),
  'not-looked': template({ server: safeName }, (f) => `${f.server}: it has not looked at this yet`),
  /** What the master, which makes the changes, does or waits for. */
  doing: template(
    { server: safeName, reason: controllerReasons.schema },
    (f) => `${f.server}: ${controllerReasons.format(f.reason)}`,
  ),
})

export type WaitReason = CatalogValue<typeof waitReasons>
