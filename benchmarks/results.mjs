// Entry point of `npm run bench:results`. `tsc -b` compiles the programs from benchmarks/src.
import './dist/results.js'
