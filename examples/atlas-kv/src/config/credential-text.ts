// Reads settings, passwords and certificates by the library's rules for its own secrets. The library doesn't export
// them, so this is the only import by path, and scripts/pack.mjs replaces this module with the one that it names.
// oxlint-disable-next-line helios/public-only -- a second reader could disagree about what is a secret
export * from '../../../../dist/transports/tcp/security/credential-text.js'
