// Formats numbers and sizes for display.

const UNITS = ['bytes', 'kB', 'MB', 'GB', 'TB']

/** Formats an integer with thousands separators, as in `1,234,567`. */
export function count(value: number): string {
  return String(Math.round(value)).replace(/\B(?=(\d{3})+$)/g, ',')
}

export function bytes(value: number): string {
  const unit = value < 1 ? 0 : Math.min(UNITS.length - 1, Math.floor(Math.log10(value) / 3))
  return `${short(value / 1_000 ** unit)} ${UNITS[unit]}`
}

/** Formats a number with one decimal place below ten, and none above. */
export function short(value: number): string {
  return value < 10 ? String(Math.round(value * 10) / 10) : count(value)
}
