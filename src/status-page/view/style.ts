// The style sheet. Colours only repeat what shapes and labels say. The green is bluish, so that colour-blind readers can tell it from red.

export const STYLE = `
:root{color-scheme:light dark;--ground:#f5f6f8;--card:#fff;--text:#1b1f27;--soft:#596273;--line:#dde1e8;
--good:#0a7050;--good-ground:#e4f5ed;--warn:#9a5200;--warn-ground:#fff3df;--bad:#b3261e;--bad-ground:#fdeceA;--hole:#fff}
@media(prefers-color-scheme:dark){:root{--ground:#11141a;--card:#1a1f28;--text:#e8ebf0;--soft:#a3adbd;--line:#2d3542;
--good:#5fd6a8;--good-ground:#122b23;--warn:#ffb454;--warn-ground:#332510;--bad:#ff8a7a;--bad-ground:#3a1b18;--hole:#11141a}}
*{box-sizing:border-box}
body{margin:0 auto;max-width:70rem;padding:1.5rem 1.25rem 3rem;background:var(--ground);color:var(--text);
font:1rem/1.5 system-ui,-apple-system,"Segoe UI",Roboto,"Noto Sans",sans-serif;font-variant-numeric:tabular-nums;overflow-wrap:anywhere}
h1,h2,p,ul,ol,dl,dd{margin:0;padding:0}
h1{font-size:1.375rem;line-height:1.3}h2{font-size:1.125rem;line-height:1.4}
small{display:block;color:var(--soft);font-size:.8125rem;line-height:1.4}
.note{color:var(--soft);font-size:.875rem}
header{display:flex;flex-wrap:wrap;gap:.5rem 1rem;align-items:center;justify-content:space-between;margin-bottom:1.25rem}
header p{color:var(--soft);font-size:.875rem}
.live{display:flex;gap:.75rem;align-items:center}
button{font:inherit;font-size:.875rem;min-height:2.25rem;padding:.25rem .9rem;color:var(--text);background:var(--card);
border:1px solid var(--soft);border-radius:.5rem;cursor:pointer}
:focus-visible{outline:3px solid var(--good);outline-offset:2px}
section,.figures>div{background:var(--card);border:1px solid var(--line);border-radius:.75rem}
section{padding:1.125rem 1.25rem;margin-top:1rem}
.shapes{position:absolute;width:0;height:0}
.shape{flex:none;width:1em;height:1em;fill:currentColor;vertical-align:-.125em}
.hole{fill:none;stroke:var(--hole);stroke-width:1.9;stroke-linecap:round;stroke-linejoin:round}
.line{fill:none;stroke:currentColor;stroke-width:2;stroke-linecap:round}.thick{stroke-width:2.8}
.verdict{display:grid;grid-template-columns:auto 1fr;gap:.25rem 1rem;border-width:1px 1px 1px .375rem;border-color:currentColor;margin-top:0}
.verdict>*,.verdict p{color:var(--text)}
.verdict.good{color:var(--good);background:var(--good-ground)}
.verdict.warn{color:var(--warn);background:var(--warn-ground)}
.verdict.bad{color:var(--bad);background:var(--bad-ground)}
.verdict>.shape{font-size:2.25rem;margin-top:.25rem;color:inherit}
.verdict h2{font-size:1.375rem;line-height:1.35}
.verdict .note{color:var(--soft)}
.findings{grid-column:1/-1;list-style:none;display:grid;gap:.75rem;margin-top:.75rem;padding-top:.875rem;border-top:1px solid var(--line)}
.findings li{display:flex;gap:.625rem}
.findings .shape{margin-top:.25rem}
.shape.bad{color:var(--bad)}.shape.warn{color:var(--warn)}.shape.advice,.events .shape{color:var(--soft)}
.events .trouble{color:var(--bad)}.events .leader,.events .relief{color:var(--good)}.events .election{color:var(--warn)}
.events.over .trouble,.events.over .election{color:var(--soft)}
.findings .fix{color:var(--soft);font-size:.9375rem}
.figures{display:grid;grid-template-columns:3fr 3fr 2fr 2fr;gap:1rem;margin-top:1rem}
.figures>div{padding:.875rem 1.125rem 1rem}
.figures dt{color:var(--soft);font-size:.875rem}
.figures b{display:block;font-size:1.625rem;line-height:1.3;font-weight:650}
.curve{display:block;width:100%;height:2rem;margin:.25rem 0;fill:var(--good);border-bottom:1px solid var(--line)}
table{width:100%;border-collapse:collapse;margin-top:.5rem}
th,td{text-align:left;vertical-align:top;padding:.625rem .75rem .625rem 0;border-top:1px solid var(--line);font-weight:400}
td,thead th{overflow-wrap:normal}td .name,.facts{overflow-wrap:anywhere}
thead th{border:0;padding-bottom:.25rem;color:var(--soft);font-size:.8125rem}
.id{font-weight:650}
td .title{display:none}
.standing{display:flex;gap:.4375rem;align-items:center;font-weight:650}
.leader .standing,.follower .standing,.learner .standing{color:var(--good)}
.behind .standing,.candidate .standing,.outside .standing{color:var(--warn)}
.down .standing,.silent .standing,.refused .standing,.cutOff .standing{color:var(--bad)}
.missing{color:var(--soft)}.down .missing,.silent .missing{color:var(--bad);font-weight:650}.stuck{color:var(--warn)}
.vote{max-width:11rem;overflow-wrap:break-word}.away{color:var(--soft)}
progress{display:block;width:100%;max-width:24rem;accent-color:var(--good)}.full progress{accent-color:var(--warn)}
.attention{border-color:var(--warn);border-left-width:.375rem}.attention ul{padding-left:1.25rem;margin-top:.25rem}a{color:inherit}
.events{list-style:none;margin-top:.5rem}
.events li{display:grid;grid-template-columns:1rem 9.5rem 1fr;gap:.625rem;padding:.4375rem 0;border-top:1px solid var(--line)}
.events .shape{margin-top:.25rem}
.events span small,time small{display:inline;margin-left:.375rem}
.facts{list-style:none;display:flex;flex-wrap:wrap;gap:.25rem 1.5rem}.facts small{display:inline;margin-right:.25rem}
#metadata~table td{width:80%;grid-column:1/-1}#versions~table td{grid-column:1/-1}time{white-space:nowrap}
@media(min-width:52.01rem){.failure th{width:16%}.failure td:first-of-type{width:16%}.failure td:nth-of-type(2){white-space:nowrap}}
.stale main{opacity:.7;filter:grayscale(1)}.stale main .verdict{display:none}.stale #live{color:var(--bad);font-weight:650}
@media(max-width:52rem){.figures{grid-template-columns:1fr 1fr}
thead{position:absolute;width:1px;height:1px;overflow:hidden;clip-path:inset(50%)}
table,tbody{display:block}
tr{display:grid;grid-template-columns:repeat(3,minmax(0,1fr));gap:.625rem 1rem;padding:.875rem 0;border-top:1px solid var(--line)}
th,td{display:block;border:0;padding:0}
tbody th,td[colspan],.queue td:first-of-type,.work td,.failure td:last-of-type{grid-column:1/-1}.budget td:nth-of-type(2){grid-column:2/-1}
tbody th small{display:inline;margin-left:.5rem}
td .title{display:block;color:var(--soft);font-size:.8125rem}}
@media(max-width:30rem){body{padding:1rem .75rem 2rem}section{padding:1rem}.figures{gap:.75rem}.figures>div{padding:.75rem .875rem}
.figures b{font-size:1.375rem}tr{gap:.5rem .75rem;grid-template-columns:minmax(0,4fr) minmax(0,3fr) minmax(0,3fr)}tbody th small{display:block;margin:0}
.events li{grid-template-columns:1rem 1fr}.events span{grid-column:2}.verdict{gap:.25rem .75rem}.verdict>.shape{font-size:1.75rem}}
@media(forced-colors:active){.shape,.curve{fill:CanvasText}.line,.hole{stroke:CanvasText}}
`
