// Entry point of `npm run bench:store`. `tsc -b` compiles the program from benchmarks/src.
import './dist/store/main.js'
