.PHONY: build dist test long stress box stock bench compare load soak powercuts check

GO = sh packaging/with-go go

# One static binary, bin/holdmail.
build:
	CGO_ENABLED=0 $(GO) build -trimpath -buildvcs=false -ldflags "-X main.version=$$(sh packaging/version 2>/dev/null) \
		-X main.commitTime=$$(SOURCE_DATE_EPOCH= sh packaging/version --time 2>/dev/null)" -o bin/holdmail ./cmd/holdmail

# The files of a release, in the folder dist.
dist:
	sh packaging/with-go packaging/dist

# The tests that need only Go.
test:
	sh .ci/test $(TESTFLAGS)

# Every test in its full form, with a new seed: for a release, and for changes to storage or packaging.
# SEED=1 repeats the seed of another run.
long:
	RAPID_SEED=$(SEED) bash .ci/run --long

# The tests of "make test", three times beside a busy process for each core, to find those that fail by chance.
# RUNS=10, BUSY=16 and TESTFLAGS='-tags slow -run Kill' change that.
stress:
	RAPID_SEED=$(SEED) sh .ci/stress $(or $(RUNS),3) $(or $(BUSY),$(shell nproc)) $(TESTFLAGS)

# All tests of the installation and the service, on real Debian systems that run in
# folders of this machine.
box:
	bash .ci/run --long prepare boxes

# Both commands of the README on a stock Debian 12 and 13, with a transcript.
stock: dist
	sh .ci/prepare
	$(GO) test -tags box,stock,long -run OnAStockDebian -timeout 2h -count 1 -v ./packaging/test

# All benchmarks.
bench:
	$(GO) test -tags slow -run '^$$' -bench . -timeout 1h ./...

# The speed and memory of two programs, in turns, as a table with their ratios. OLD and NEW are commits or binaries; NEW is
# this folder by default. ROWS=file, ROWS=commands, ROWS=slow or ROWS=Redis/pickups chooses rows. The rows "slow" run on a
# model of an SD card, which needs root, FUSE and loop devices. Nothing else should run on the machine meanwhile.
compare:
	HOLDMAIL_E2E_OLD=$(or $(realpath $(OLD)),$(OLD),HEAD) HOLDMAIL_E2E_NEW=$(or $(realpath $(NEW)),$(NEW)) HOLDMAIL_E2E_ROUNDS=$(ROUNDS) \
	$(GO) test -tags slow,load -run 'TestCompare/$(ROWS)' -count 1 -timeout 2h -v ./appliance/internal/tests/e2e

# How much mail passes through one, two and three relays on one Redis server, as tables for
# the documentation. Nothing else should run on the machine meanwhile. MESSAGES=5000 is for
# a first look.
load:
	HOLDMAIL_E2E_LOAD=$(or $(MESSAGES),200000) $(GO) test -tags slow,load -run TestLoadReport -count 1 -timeout 6h -v ./appliance/internal/tests/e2e

# A mixed load on the built program for an hour, or as long as HOURS=8 or MINUTES=20 says, while the program is killed,
# its disk is full, its clock is wrong and so on. It prints the figures and draws the chart in docs/dev/performance.md.
# SEED=1 repeats the events of another run.
soak:
	HOLDMAIL_E2E_SOAK=$(if $(MINUTES),$(MINUTES)m,$(or $(HOURS),1)h) RAPID_SEED=$(or $(SEED),$(shell date +%s)) \
	HOLDMAIL_E2E_CHART=$(CURDIR)/docs/images/soak.svg $(GO) test -tags slow,long -run TestSoak -count 1 -timeout 0 -v ./appliance/internal/tests/e2e

# Cuts the power of a relay under load again and again, and checks its mail after each cut.
powercuts:
	sh .ci/prepare
	HOLDMAIL_E2E_CUTS=$(or $(CUTS),1000) $(GO) test -tags slow -run 'TestPowerCuts(WithSmallChanges)?$$' -count 1 -timeout 6h -v ./appliance/internal/tests/e2e

# The checks that a change must pass.
check:
	bash .ci/run
