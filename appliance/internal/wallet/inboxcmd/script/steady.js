// Keeps the row under the pointer in its place. Rows that appear above it are scrolled out of sight until the pointer leaves.
/* global part */
/* exported startSteadyRows, pointedRow, keepSteady, holdList, releaseRows */
'use strict';

const steadyUI = { list: part('list', HTMLElement), scroll: part('scroll', HTMLElement), rows: part('rows', HTMLElement) };

let isPointedAt = false;
/** @type {number | undefined} How far the page has scrolled a list that the owner had at its top. */
let ownScroll;

function startSteadyRows() {
  steadyUI.scroll.addEventListener('pointermove', () => { isPointedAt = true; });
  steadyUI.scroll.addEventListener('pointerleave', releaseRows);
}

/** Returns the id of the message under the pointer, or ''. */
function pointedRow() {
  return isPointedAt ? steadyUI.rows.querySelector('li:hover')?.querySelector('input')?.value ?? '' : '';
}

/** Returns a function that brings the list back under the pointer, after a banner above it has come or gone. */
function holdList() {
  const { list } = steadyUI;
  const { top } = list.getBoundingClientRect();
  return () => {
    const moved = list.getBoundingClientRect().top - top;
    if (!isPointedAt || Math.abs(moved) < 1) return;
    const wanted = scrollY + moved;
    if (wanted < 0) list.style.marginTop = `${parseFloat(list.style.marginTop || '0') - wanted}px`;
    document.body.style.minHeight = `${innerHeight + wanted}px`;
    scrollTo(scrollX, wanted);
  };
}

/** @param {() => void} change changes the rows */
function keepSteady(change) {
  const { scroll, rows } = steadyUI;
  const id = pointedRow();
  const topOf = () => document.getElementById(`row-${id}`)?.getBoundingClientRect().top ?? NaN;
  const [top, height, scrolled] = [topOf(), scroll.getBoundingClientRect().height, scroll.scrollTop];
  change();
  if (!(Math.abs(topOf() - top) >= 1)) return;
  scroll.style.height = rows.style.paddingBottom = `${height}px`; // a short list could not scroll otherwise
  const wanted = scroll.scrollTop + topOf() - top;
  if (wanted < 0) rows.style.paddingTop = `${parseFloat(rows.style.paddingTop || '0') - wanted}px`;
  scroll.scrollTop = wanted;
  if (scrolled === (ownScroll ?? 0)) ownScroll = scroll.scrollTop;
}

/** Lets the rows take their places, until the pointer moves over them again. */
function releaseRows() {
  const { list, scroll, rows } = steadyUI;
  if (scroll.scrollTop === ownScroll) scroll.scrollTop = 0;
  list.style.marginTop = document.body.style.minHeight = '';
  scroll.style.height = rows.style.paddingTop = rows.style.paddingBottom = '';
  isPointedAt = false;
  ownScroll = undefined;
}
