import { toHelpUrl } from '../lib/help.ts'

/** Opens the manual in another tab, so that the operator keeps what is on the screen. */
export const HelpLink = ({ path }: { readonly path: string }) => (
  <a class="help-link" href={toHelpUrl(path)} target="_blank" rel="noopener">
    Help
  </a>
)
