// Entry point of `npm run bench -- NAME`. `tsc -b` compiles the programs from benchmarks/src.
import './dist/main.js'
