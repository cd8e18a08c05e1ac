#!/usr/bin/env node
// Starts the `helios-raft` program. Service definitions run this file by its path, so it must not move.
import '../cli/cli-main.js'
