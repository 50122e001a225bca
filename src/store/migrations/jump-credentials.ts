import { defineMigration } from './migration.ts'

/** Format 1 gave a jump host the device's credential by default. Now only an SSH key is shared that way. */
export const jumpCredentialMigration = defineMigration({
  from: 1,
  description: "A device whose jump host gets its password names it as the jump host's credential",
  hashes: ['devices', 'credentials'],
  migrate({ devices, credentials }) {
    const migrateDevice = (text: string) => {
      const device = JSON.parse(text) as { credential: string; jump?: string; jumpCredential?: string }
      if (device.jump === undefined || device.jumpCredential !== undefined) return text
      if (!Object.hasOwn(credentials, device.credential)) return text
      const { login } = JSON.parse(credentials[device.credential]!) as { login: { type: string } }
      return login.type === 'password'
        ? JSON.stringify({ ...device, jumpCredential: device.credential })
        : text
    }
    const migrated = Object.entries(devices).map(([name, text]) => [name, migrateDevice(text)])
    return { devices: Object.fromEntries(migrated), credentials }
  },
})
