/** What a hwmon chip measures, as far as its driver's name tells. */
export type SensorDevice = 'die' | 'supply' | 'regulator' | 'other'

const DRIVER_PATTERNS: readonly (readonly [SensorDevice, RegExp])[] = [
  // Sensors inside a CPU, GPU, drive, ASIC or optical module. They have no input that can be left open.
  ['die', /^(coretemp|k\d+temp|zenpower|cpu|amdgpu|nvme|drivetemp|mlx|bnxt|q?sfp)/i],
  ['supply', /psu|^(dps|ym|pfe)[-_]?\d|^(ibm[-_])?cffps|^(ipsps|crps|fsg032|acbel)/i],
  // Voltage regulators, sequencers and hot-swap controllers, which speak PMBus like a power supply.
  [
    'regulator',
    /^(tps|mpq?|xdp[a-z]?|ir|irps|isl|raa|lt[cm]?|max|ad[mp]|lm|ucd|pxe|zl|bmr|tda|ina|pli)_?\d|^raa_/i,
  ],
]

export function classifySensorDevice(driver: string): SensorDevice {
  return DRIVER_PATTERNS.find(([, pattern]) => pattern.test(driver))?.[0] ?? 'other'
}

/** Beyond this range lie -128, -273.15, 255 and 65261.85: the extremes of a register, not temperatures. */
const MIN_CELSIUS = -100
const MAX_CELSIUS = 250

/** An external sensor reads 127 C or a fraction more if it is not connected. */
export function isRealTemperature(celsius: number, device: SensorDevice): boolean {
  return celsius > MIN_CELSIUS && celsius < MAX_CELSIUS && (device === 'die' || Math.floor(celsius) !== 127)
}

/** Many drivers report an unset limit as 0. */
export const isRealTemperatureLimit = (celsius: number, device: SensorDevice): boolean =>
  celsius > 0 && isRealTemperature(celsius, device)

/** Drivers report an unknown speed as -1, signed or not. */
export const isRealFanSpeed = (rpm: number): boolean => rpm >= 0 && rpm < 0xffff

export const isRealFanLimit = (rpm: number): boolean => rpm > 0 && isRealFanSpeed(rpm)

/** A measurement in °C, RPM, W or V. */
export interface SensorReading {
  readonly name: string
  readonly quantity: 'temperature' | 'fan' | 'power' | 'voltage'
  readonly value: number
}

export function isRealReading({ quantity, value }: SensorReading, device: SensorDevice): boolean {
  if (quantity === 'temperature') return isRealTemperature(value, device)
  return quantity === 'fan' ? isRealFanSpeed(value) : Number.isFinite(value)
}
