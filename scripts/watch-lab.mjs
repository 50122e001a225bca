/** `netq watch lab [arguments]`, of a checkout or the npm package. `bin/netq` passes all its arguments. */
import { installPackages } from './system.mjs'

const { runWatchLab } = await import(new URL('../dist/netq-watch.js', import.meta.url).href)
process.exit(await runWatchLab(process.argv.slice(4), installPackages))
