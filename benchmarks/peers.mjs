// Entry point of `npm run bench:peers`. `tsc -b` compiles the programs from benchmarks/src.
import './dist/peers/main.js'
