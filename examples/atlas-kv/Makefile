# The project's commands as make targets. Each calls one npm script in the project root.
NPM := npm --prefix ../..

.PHONY: build start-cluster stop-cluster status-cluster test test-chaos benchmark

build:
	$(NPM) run build

# Three nodes in the background. `npm start` runs them in the foreground.
start-cluster:
	$(NPM) run cluster -- start

stop-cluster:
	$(NPM) run cluster -- stop

status-cluster:
	$(NPM) run cluster -- status

test:
	$(NPM) test

test-chaos:
	$(NPM) run chaos

benchmark:
	$(NPM) run bench
