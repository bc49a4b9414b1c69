package tpch

// Tables has the CREATE TABLE statements. orders and lineitem are colocated by order, and part and partsupp by part.
var Tables = []string{
	`create table region (r_regionkey int primary key, r_name varchar(25) not null, r_comment varchar(152) not null)
		shard by reference`,
	`create table nation (n_nationkey int primary key, n_name varchar(25) not null, n_regionkey int not null, n_comment varchar(152) not null)
		shard by reference`,
	`create table supplier (s_suppkey int primary key, s_name varchar(25) not null, s_address varchar(40) not null, s_nationkey int not null,
		s_phone varchar(15) not null, s_acctbal numeric(15,2) not null, s_comment varchar(101) not null)
		shard by hash (s_suppkey)`,
	`create table part (p_partkey int primary key, p_name varchar(55) not null, p_mfgr varchar(25) not null, p_brand varchar(10) not null,
		p_type varchar(25) not null, p_size int not null, p_container varchar(10) not null, p_retailprice numeric(15,2) not null,
		p_comment varchar(23) not null)
		shard by hash (p_partkey)`,
	`create table partsupp (ps_partkey int, ps_suppkey int, ps_availqty int not null, ps_supplycost numeric(15,2) not null,
		ps_comment varchar(199) not null, primary key (ps_partkey, ps_suppkey))
		shard by hash (ps_partkey)`,
	`create table customer (c_custkey int primary key, c_name varchar(25) not null, c_address varchar(40) not null, c_nationkey int not null,
		c_phone varchar(15) not null, c_acctbal numeric(15,2) not null, c_mktsegment varchar(10) not null, c_comment varchar(117) not null)
		shard by hash (c_custkey)`,
	`create table orders (o_orderkey int primary key, o_custkey int not null, o_orderstatus varchar(1) not null, o_totalprice numeric(15,2) not null,
		o_orderdate date not null, o_orderpriority varchar(15) not null, o_clerk varchar(15) not null, o_shippriority int not null,
		o_comment varchar(79) not null)
		shard by hash (o_orderkey)`,
	`create table lineitem (l_orderkey int, l_linenumber int, l_partkey int not null, l_suppkey int not null, l_quantity numeric(15,2) not null,
		l_extendedprice numeric(15,2) not null, l_discount numeric(15,2) not null, l_tax numeric(15,2) not null, l_returnflag varchar(1) not null,
		l_linestatus varchar(1) not null, l_shipdate date not null, l_commitdate date not null, l_receiptdate date not null,
		l_shipinstruct varchar(25) not null, l_shipmode varchar(10) not null, l_comment varchar(44) not null,
		primary key (l_orderkey, l_linenumber))
		shard by hash (l_orderkey)`,
}

// nations has the rows of table nation, with the index of their region.
var nations = []struct {
	name   string
	region int
}{
	{"ALGERIA", 0}, {"ARGENTINA", 1}, {"BRAZIL", 1}, {"CANADA", 1}, {"EGYPT", 4}, {"ETHIOPIA", 0}, {"FRANCE", 3}, {"GERMANY", 3}, {"INDIA", 2},
	{"INDONESIA", 2}, {"IRAN", 4}, {"IRAQ", 4}, {"JAPAN", 2}, {"JORDAN", 4}, {"KENYA", 0}, {"MOROCCO", 0}, {"MOZAMBIQUE", 0}, {"PERU", 1},
	{"CHINA", 2}, {"ROMANIA", 3}, {"SAUDI ARABIA", 4}, {"VIETNAM", 2}, {"RUSSIA", 3}, {"UNITED KINGDOM", 3}, {"UNITED STATES", 1},
}

var (
	regions      = []string{"AFRICA", "AMERICA", "ASIA", "EUROPE", "MIDDLE EAST"}
	segments     = []string{"AUTOMOBILE", "BUILDING", "FURNITURE", "HOUSEHOLD", "MACHINERY"}
	priorities   = []string{"1-URGENT", "2-HIGH", "3-MEDIUM", "4-NOT SPECIFIED", "5-LOW"}
	instructions = []string{"COLLECT COD", "DELIVER IN PERSON", "NONE", "TAKE BACK RETURN"}
	modes        = []string{"AIR", "AIR REG", "FOB", "MAIL", "RAIL", "SHIP", "TRUCK"}

	// Types and containers of parts have a word of each list.
	types      = [][]string{{"ECONOMY", "LARGE", "MEDIUM", "PROMO", "SMALL", "STANDARD"}, {"ANODIZED", "BRUSHED", "BURNISHED", "PLATED", "POLISHED"}, {"BRASS", "COPPER", "NICKEL", "STEEL", "TIN"}}
	containers = [][]string{{"JUMBO", "LG", "MED", "SM", "WRAP"}, {"BAG", "BOX", "CAN", "CASE", "DRUM", "JAR", "PACK", "PKG"}}
)
