// Brings the cluster into view after a control that may be far below it has changed the run.

export function revealCluster(): void {
  const cluster = document.querySelector('.cluster')
  if (cluster !== null && cluster.getBoundingClientRect().top < 0) cluster.scrollIntoView()
}

/** Also moves the keyboard's focus to Run, for when the control that had it is out of view or gone. */
export function focusPlayback(): void {
  document.querySelector<HTMLElement>('.transport .main')?.focus({ preventScroll: true })
  revealCluster()
}
