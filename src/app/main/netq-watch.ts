// scripts/watch-lab.mjs runs this, and gives it the installer that the demo uses.
export { runWatchLab } from '../../watch/command.ts'
