// The web page's style sheet, for light and dark, from phones to desktops.

enum PageStyle {
  static let text: String = """
    :root { --ink: #17212b; --dim: #5a6875; --line: #d9e0e6; --paper: #f6f8f9; --card: #fff; --tide: #0b7285; --wave: #96c9d3;
      --good: #1d7a46; --warn: #9a5b00; --bad: #b3261e; }
    @media (prefers-color-scheme: dark) {
      :root { --ink: #e4eaef; --dim: #9babb8; --line: #2c3945; --paper: #10171d; --card: #18222b; --tide: #5cc4d6; --wave: #1f5f6b;
        --good: #66c98f; --warn: #e0a54a; --bad: #ff8a80; }
    }
    * { box-sizing: border-box; }
    body { margin: 0 auto; max-width: 76rem; padding: 1rem; background: var(--paper); color: var(--ink);
      font: 15px/1.45 system-ui, sans-serif; font-variant-numeric: tabular-nums; }
    header { display: flex; flex-wrap: wrap; align-items: baseline; gap: .25rem 1rem; margin-bottom: 1rem; }
    h1 { font-size: 1.25rem; margin: 0; color: var(--tide); }
    h2 { font-size: 1rem; margin: 0 0 .5rem; }
    p { margin: 0; }
    section { background: var(--card); border: 1px solid var(--line); border-radius: .5rem; padding: .9rem 1rem; margin-bottom: 1rem; }
    section:empty { display: none; }
    .dim { color: var(--dim); } .good { color: var(--good); } .warn { color: var(--warn); } .bad { color: var(--bad); }
    .good, .warn, .bad { font-weight: 600; }
    dl { display: grid; grid-template-columns: repeat(auto-fit, minmax(9.5rem, 1fr)); gap: .75rem 1rem; margin: 0; }
    dt { color: var(--dim); font-size: .85rem; }
    dd { margin: 0; font-size: 1.45rem; font-weight: 600; }
    dd small { font-size: .85rem; font-weight: 400; color: var(--dim); display: block; }
    .scroll { overflow-x: auto; }
    table { border-collapse: collapse; width: 100%; }
    th, td { text-align: left; padding: .3rem .75rem .3rem 0; border-top: 1px solid var(--line); white-space: nowrap; vertical-align: top; }
    thead th { border-top: 0; color: var(--dim); font-size: .85rem; font-weight: 400; }
    tbody th { font-weight: 600; }
    .n { text-align: right; }
    @media (min-width: 44.01rem) { .n + :not(.n) { padding-left: 1.25rem; } }
    .wide { white-space: normal; overflow-wrap: anywhere; min-width: min(14rem, 35vw); }
    a { color: var(--tide); text-decoration: none; } a:hover { text-decoration: underline; }
    code { font-size: .85rem; font-weight: 400; }
    h2 .dim { font-weight: 400; }
    h3 { font-size: .9rem; margin: .75rem 0 .4rem; }
    .bar { display: flex; flex-wrap: wrap; justify-content: space-between; gap: .5rem; width: 100%; margin-top: .5rem; }
    nav { display: flex; flex-wrap: wrap; gap: .15rem; }
    nav a { padding: .4rem .65rem; border-radius: .35rem; color: var(--ink); }
    nav a[aria-current=true] { background: var(--tide); color: var(--card); font-weight: 600; }
    .trail { margin-bottom: 1rem; overflow-wrap: anywhere; } .trail h2 { font-size: 1.2rem; margin: 0; }
    .charts { display: grid; grid-template-columns: repeat(auto-fit, minmax(min(18rem, 100%), 1fr)); gap: 1rem 1.5rem; }
    figure { margin: 0; }
    figcaption { font-weight: 600; margin-bottom: .75rem; }
    .tide { color: var(--tide); } .amber { color: #d9962b; }
    .key { font-size: .85rem; font-weight: 400; margin-left: .4rem; } .key::before { content: "■ "; }
    .key span { color: var(--dim); }
    .plot { display: grid; grid-template-columns: auto minmax(0, 1fr); column-gap: .5rem; font-size: .8rem; }
    .scale { display: flex; flex-direction: column; justify-content: space-between; text-align: right; line-height: 0; }
    .axis { grid-column: 2; display: flex; justify-content: space-between; margin-top: .2rem; }
    svg { display: block; width: 100%; height: 7rem; }
    svg rect { fill: currentColor; } svg .hover { fill: transparent; } svg .hover:hover { fill: #8883; }
    svg path { fill: none; vector-effect: non-scaling-stroke; } svg .grid { stroke: var(--line); }
    svg .line { stroke: currentColor; stroke-width: 2; stroke-linecap: round; stroke-linejoin: round; }
    .steps { display: flex; flex-wrap: wrap; gap: .5rem 1.4rem; list-style: none; margin: 0; padding: 0; }
    .steps li { position: relative; max-width: 20rem; padding: .35rem .7rem; border: 1px solid var(--wave); border-radius: .35rem;
      overflow-wrap: anywhere; }
    .steps li:not(:last-child)::after { content: "→"; position: absolute; top: .35rem; right: -1.2rem; color: var(--dim); }
    .steps span { display: block; font-size: .85rem; }
    meter { width: 7rem; margin-right: .4rem; }
    [hidden] { display: none !important; }
    input, textarea { font: inherit; color: inherit; background: var(--paper); border: 1px solid var(--line); border-radius: .3rem;
      padding: .3rem .5rem; width: min(20rem, 100%); margin-bottom: .5rem; }
    label { display: block; font-size: .85rem; color: var(--dim); }
    label input, textarea { display: block; width: 100%; color: var(--ink); }
    .check { color: var(--ink); font-size: inherit; } .check input { display: inline; width: auto; margin-right: .4rem; }
    textarea, pre, .line input { font: .82rem/1.45 ui-monospace, monospace; }
    .fields { display: grid; grid-template-columns: repeat(auto-fit, minmax(6.2rem, 1fr)); column-gap: .6rem; align-items: end; }
    .line { display: grid; grid-template-columns: 5.5rem minmax(0, 1fr); gap: .6rem; margin-top: .5rem; }
    button { font: inherit; font-weight: 600; color: var(--card); background: var(--tide); border: 0; border-radius: .3rem;
      padding: .28rem 1rem; margin: .25rem 0 .5rem; cursor: pointer; }
    button:disabled { opacity: .5; cursor: default; }
    pre { margin: .25rem 0 .5rem; padding: .5rem .65rem; background: var(--paper); border-radius: .3rem; white-space: pre-wrap;
      overflow-wrap: anywhere; max-height: 24rem; overflow-y: auto; }
    pre:empty, .fold > summary, .fold:has(> section:empty) { display: none; }
    .reason, pre.error { border-left: 3px solid var(--bad); }
    .reason { padding: .1rem .65rem; margin-bottom: .75rem; font-weight: 600; }
    summary { cursor: pointer; padding: .2rem 0; }
    summary, p, h3, dd { overflow-wrap: anywhere; }
    h3 .dim, th .dim { font-weight: 400; }
    .facts { display: flex; flex-wrap: wrap; gap: .5rem 1.6rem; } .facts dd { font-size: inherit; font-weight: 400; }
    .pair { display: grid; grid-template-columns: repeat(auto-fit, minmax(min(26rem, 100%), 1fr)); gap: .5rem 1.5rem; }
    .span { display: inline-block; width: 9rem; margin-right: .6rem; background: var(--line); }
    .span i { display: block; height: .55rem; background: var(--tide); }
    .operation { border-top: 1px solid var(--line); padding: .25rem 0; }
    .actions { display: flex; flex-wrap: wrap; gap: .4rem; margin-top: .4rem; }
    .actions a { padding: .2rem .7rem; border: 1px solid var(--tide); border-radius: .3rem; }
    :focus-visible { outline: 2px solid var(--tide); outline-offset: 1px; }
    @media (max-width: 44rem) {
      body { padding: .6rem; } section { padding: .75rem; }
      dl { grid-template-columns: 1fr 1fr; }
      .fold { background: var(--card); border: 1px solid var(--line); border-radius: .5rem; margin-bottom: .5rem; }
      .fold > summary { display: list-item; padding: .6rem .75rem; font-weight: 600; }
      .fold > section { border: 0; margin: 0; padding-top: 0; }
      #routes .scroll, #errors .scroll { max-height: 24rem; overflow-y: auto; }
      #steps td::before, #requests td::before { display: none; }
      nav a { padding-inline: .5rem; }
      table, tbody { display: block; }
      thead { display: none; }
      tr { display: grid; grid-template-columns: repeat(3, minmax(0, 1fr)); gap: .2rem .6rem; padding: .5rem 0;
        border-top: 1px solid var(--line); }
      th, td, .n, .wide { min-width: 0; padding: 0; border: 0; text-align: left; white-space: normal; overflow-wrap: anywhere; }
      tbody th, td.wide { grid-column: 1 / -1; }
      td::before { content: attr(data-label); display: block; font-size: .75rem; color: var(--dim); }
      td:empty { display: none; }
      .steps { flex-direction: column; gap: 1.3rem; } .steps li { max-width: none; }
      .steps li:not(:last-child)::after { content: "↓"; top: 100%; right: auto; left: 1rem; }
    }
    """
}
