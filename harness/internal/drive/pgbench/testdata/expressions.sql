\set a 1 + 2 * 3 - 4 / 2 % 3
\set b (1 + 2) * -3
\set c 7 / 2.0
\set d -7 / 2
\set e -7 % 3
\set f 1e3 + .5 + 2.
\set g not true or 3 < 4 and 2 >= 2
\set h ~ 5 & 12 | 3 # 1
\set i 1 << 40 >> 3
\set j case when :a > 100 then 1 when :a = 5 then 2 else 3 end
\set k case when false then 1 end
\set l null is null and not (1 is null) and (true isnull) is false
\set m null + 1
\set n int(2.5) * 1000 + int(3.5) * 100 + int(-2.5)
\set o double(5)
\set p sqrt(2) + ln(2) + exp(1) + pi()
\set q pow(2, 10) + power(2, 0.5)
\set r least(3, 1, 2) + greatest(1.5, 2)
\set s abs(-5) + abs(-0.5)
\set t mod(17, 5)
\set u -9223372036854775808
\set v 1.0 / 0
\set w 100000000000000000000.0
\set x 0.1 + 0.2
\set y 5 != 5 or 5 <> 6
\set z :a + \
   1
\set yes true
select :a, :b, :c, :d, :e, :f, :g, :h, :i, :j, :k, :l, :m, :n, :o, :p, :q, :r, :s, :t, :u, :v, :w, :x, :y, :z, :yes;
