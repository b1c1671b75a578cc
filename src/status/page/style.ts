/** The page's only style sheet. Light or dark follows the reader's system. */
export const STYLE = `
:root { color-scheme: light dark; --ground: #f6f7f9; --card: #fff; --text: #1c2430; --dim: #5d6878; --line: #dde2ea;
  --red: #c0262d; --yellow: #a15c00; --green: #1a7f4b; --blue: #1f5fbf; --empty: #e4e8ee; }
@media (prefers-color-scheme: dark) { :root { --ground: #12161c; --card: #1b212a; --text: #e4e9f0; --dim: #98a4b5;
  --line: #2d3644; --red: #ff7b7b; --yellow: #f0b04f; --green: #57c98b; --blue: #7fb0ff; --empty: #2d3644; } }
.red { --tone: var(--red); } .yellow { --tone: var(--yellow); } .green { --tone: var(--green); }
.cyan { --tone: var(--blue); } .dim, .stale .green, .stale .cyan { --tone: var(--dim); }
* { box-sizing: border-box; }
body { margin: 0 auto; padding: 0 1.25rem 1.25rem; max-width: 78rem; background: var(--ground); color: var(--text);
  font: .875rem/1.4 system-ui, sans-serif; font-variant-numeric: tabular-nums; overflow-wrap: break-word; }
header { display: flex; gap: 1rem; align-items: baseline; padding: .7rem 0; border-bottom: 1px solid var(--line); }
h1 { margin: 0 auto 0 0; font-size: 1rem; }
h1 a { color: inherit; text-decoration: none; }
h2 { margin: 1rem 0 0; font-size: 1.25rem; }
h3 { margin: 0; font-size: .8rem; font-weight: 500; color: var(--dim); }
section + section { margin-top: 2rem; }
p { margin: .25rem 0 0; }
a { color: var(--blue); text-underline-offset: .15em; }
small, time { display: block; font-size: .8rem; font-weight: 400; color: var(--dim); }
nav { display: flex; flex-wrap: wrap; gap: .3rem 1.2rem; margin: .7rem 0; max-height: 4.4rem; overflow: auto; }
code { display: block; margin: .2rem 0 .5rem; padding: .25rem .5rem; border-radius: .3rem; background: var(--ground);
  font: .78rem/1.4 ui-monospace, monospace; user-select: all; }
.mark, .state, strong { color: var(--tone); }
.phrase { display: inline-block; max-width: 100%; }
.facts .phrase { margin-right: .7rem; }

article, .panel, .notice, input, button { background: var(--card); border: 1px solid var(--line); border-radius: .5rem; }
.notice { margin: 1rem 0; padding: .7rem 1rem; border-color: var(--tone); color: var(--tone); font-weight: 600; }
.answers, .cards, .safeguards { display: grid; gap: .7rem; margin: .8rem 0; }
.answers { grid-template-columns: 1fr 1fr 1fr 1.9fr; }
.cards, .safeguards { grid-template-columns: repeat(auto-fit, minmax(16rem, 1fr)); }
article { min-width: 0; padding: .7rem .9rem; border-top: .25rem solid var(--tone); }
strong { display: block; font-size: 1.4rem; }
.safeguards article { padding-block: .4rem; border-top: 1px solid var(--line); }
.safeguards article > * { display: inline; margin-right: .5rem; font-size: .875rem; }
.commits.red { --tone: #fff; --dim: #fff; color: #fff; background: #b91f27; border-color: #b91f27; }
svg { display: block; width: 100%; height: .5rem; margin: .3rem 0 .7rem; border-radius: .25rem; }
rect { fill: var(--tone); } rect.yellow { fill: #eba52b; }
progress { display: block; width: 100%; height: .3rem; margin: .15rem 0; border: 0; appearance: none; background: var(--empty); }
::-webkit-progress-bar { background: var(--empty); } ::-webkit-progress-value { background: var(--tone); }
::-moz-progress-bar { background: var(--tone); }

.panel { margin: 0; padding: 0; overflow-x: auto; }
.grid { width: 100%; border-collapse: collapse; }
th, td { width: 9.5rem; padding: .5rem .3rem; font-weight: 400; }
tr > :last-child { padding-right: .9rem; }
th:first-child { width: auto; min-width: 18rem; padding-inline: .9rem; text-align: left; overflow-wrap: anywhere; }
thead th { vertical-align: top; white-space: nowrap; }
thead th:first-child { vertical-align: bottom; color: var(--dim); }
thead small { white-space: normal; overflow-wrap: anywhere; }
tbody tr, li + li { border-top: 1px solid var(--line); }
tbody th > :is(a, b:not(.mark)) { margin-right: .5rem; font-weight: 600; }
.cell { display: block; padding: .3rem .5rem; border-radius: .3rem; text-align: center; font-size: .8rem; white-space: nowrap;
  color: var(--tone); background: color-mix(in srgb, var(--tone) 11%, transparent); }
.cell.red { box-shadow: inset 0 0 0 1px var(--tone); }
li { display: flex; flex-wrap: wrap; gap: 0 1rem; align-items: baseline; padding: .4rem .9rem; overflow-wrap: anywhere; }
li > :first-child { margin-right: auto; }
.events h3 { margin: 1rem 0 .3rem; }
.events li { flex-wrap: nowrap; }
.events li small { white-space: nowrap; }
li code { width: 100%; }
form { display: flex; gap: .5rem; margin: .7rem 0; }
input, button { padding: .4rem .8rem; color: inherit; font: inherit; }
input { flex: 1; min-width: 0; font-size: 1rem; }

@media (max-width: 60rem) { .answers { grid-template-columns: 1fr 1fr; } }
@media (max-width: 40rem) {
  body { padding-inline: .75rem; }
  header { gap: .7rem; }
  .answers { gap: .5rem; }
  .work, .todo { grid-column: span 2; }
  article { padding: .5rem .7rem; }
  strong { font-size: 1.15rem; }
  .grid, thead, tbody { display: block; }
  tr { display: grid; grid-template-columns: repeat(3, minmax(0, 1fr)); gap: .3rem; padding: .5rem; }
  .grid tr > * { width: auto; min-width: 0; padding: 0; }
  tbody th, td[colspan] { grid-column: 1 / -1; }
  thead th:first-child, td:empty { display: none; }
  thead th, thead small, .cell { font-size: .75rem; }
  .cell { padding-inline: .2rem; }
  .cell[data-id]::before { content: attr(data-id) " "; font-weight: 700; }
}
`;
