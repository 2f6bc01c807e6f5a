package pull

// maxLooks is how often a Pull with Once looks for a target that cannot be reached.
const maxLooks = 4

// unreachable leaves a delivery in its lane until the target can be reached. One delivery is
// enough to find that out. Their senders get a plain 200 meanwhile.
func (p *Pull) unreachable(l *lane, j *job, err error) {
	known := l.down // from a delivery to another path
	l.finish(j)
	l.down = true
	p.enqueue(j, l.to)
	for _, waiting := range l.ready {
		if waiting.answers(l.to) {
			p.release(waiting)
		}
	}
	if known {
		return
	}
	l.looks++
	if l.trouble == "" {
		p.Log.Warn("the program cannot be reached; deliveries wait", "hook", j.entry.Hook, "cause", err)
	}
	p.setTrouble(l, err.Error())
	if p.Once && l.looks == maxLooks {
		p.missed = err
		return
	}
	p.pause(l.probe.next(), func() {
		l.down = false
		p.queue(l)
	})
}

// reached notes that the target of a lane has answered. The other hooks of that target need not wait
// for their next look.
func (p *Pull) reached(l *lane) {
	if l.looks == 0 {
		return
	}
	l.looks = 0
	l.probe.reset()
	for _, other := range p.lanes {
		if other.to == l.to && other.down {
			other.down = false
			p.queue(other)
		}
	}
}

// release acknowledges a delivery whose sender has waited long enough, once it is saved.
func (p *Pull) release(j *job) {
	if j.live {
		j.live = false
		p.save(j, func() { p.acknowledge(j.entry.ID, nil) })
	}
}

// setTrouble notes the trouble with a target, or "". The status shows one of them.
func (p *Pull) setTrouble(l *lane, trouble string) {
	if l.trouble == trouble {
		return
	}
	l.trouble = trouble
	shown := ""
	for _, other := range p.lanes {
		if shown == "" || other.trouble != "" && other.trouble < shown {
			shown = other.trouble
		}
	}
	p.updateStatus(func(s *Status) { s.Handler = shown })
}
