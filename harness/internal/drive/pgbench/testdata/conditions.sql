\set n random(1, 6)
\if :n = 1
select 'one';
\elif :n <= 3
  \if :n = 2
  select 'two';
  \else
  select 'three';
  \endif
\else
select 'more', :n;
\endif
\if 0
select 'zero';
\endif
\if :n
select 'not zero';
\endif
\sleep 1 us
\sleep 1us
\sleep :client_id ms
select 'end';
